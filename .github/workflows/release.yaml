# A tag such as v0.2.0 makes a release: images, the chart, binaries, manifests. docs/develop/releases.md describes the steps.
#
# The chart goes to oci://ghcr.io/OWNER/charts/sriov-operator, and names the published image. The
# image, the chart and SHA256SUMS are signed without a key. To check them, give `cosign verify`, or
# `cosign verify-blob SHA256SUMS --bundle SHA256SUMS.sigstore.json`, these flags:
#
#   --certificate-oidc-issuer https://token.actions.githubusercontent.com
#   --certificate-identity REPOSITORY_URL/.github/workflows/release.yaml@refs/tags/vVERSION
#
# `gh attestation verify FILE --repo OWNER/sriov-operator` checks the origin of a file.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]

permissions: {}

jobs:
  # The tag, Cargo.toml and the chart name the same version.
  version:
    runs-on: ubuntu-24.04
    permissions:
      contents: read
    outputs:
      version: ${{ steps.names.outputs.version }}
      # Registries accept lower case only.
      registry: ${{ steps.names.outputs.registry }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - id: names
        run: |
          version=$(deploy/release.sh version "$GITHUB_REF_NAME")
          echo "version=$version" >>"$GITHUB_OUTPUT"
          echo "registry=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" >>"$GITHUB_OUTPUT"

  # Each job that pushes or signs needs these two.
  ci:
    needs: version
    permissions:
      contents: read
    uses: ./.github/workflows/ci.yaml

  full:
    needs: version
    permissions:
      contents: read
    uses: ./.github/workflows/full.yaml

  image:
    needs: [version, ci, full]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: read
      packages: write # push the image and its signature
      id-token: write # sign without a key
      attestations: write
    outputs:
      digest: ${{ steps.build.outputs.digest }}
    env:
      IMAGE: ${{ needs.version.outputs.registry }}/sriov-operator
      VERSION: ${{ needs.version.outputs.version }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - id: rust
        uses: ./.github/actions/rust
      # The program in the image prints this name.
      - run: deploy/release.sh image "$IMAGE:$VERSION"
      - uses: docker/setup-buildx-action@37fe631027851001ddb9b187196cc803df7f5f0e # v4.3.0
      - uses: docker/login-action@4907a6ddec9925e35a0a9e82d7399ccc52663121 # v4.1.0
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ secrets.GITHUB_TOKEN }}
      - id: build
        uses: docker/build-push-action@53b7df96c91f9c12dcc8a07bcb9ccacbed38856a # v7.3.0
        with:
          # Build the checkout, which contains the new name of the image, and not the commit.
          context: .
          platforms: linux/amd64,linux/arm64
          build-args: |
            SRIOV_OPERATOR_COMMIT=${{ github.sha }}
            RUST_TOOLCHAIN=${{ steps.rust.outputs.version }}
          push: true
          sbom: true
          provenance: mode=max
          tags: ${{ env.IMAGE }}:${{ env.VERSION }}
      - uses: sigstore/cosign-installer@6f9f17788090df1f26f669e9d70d6ae9567deba6 # v4.1.2
      - run: cosign sign --yes "$IMAGE@$DIGEST"
        env:
          DIGEST: ${{ steps.build.outputs.digest }}
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        with:
          subject-name: ${{ env.IMAGE }}
          subject-digest: ${{ steps.build.outputs.digest }}
          push-to-registry: true
          create-storage-record: false

  binaries:
    needs: version
    strategy:
      matrix:
        include:
          - { target: x86_64-unknown-linux-gnu, runner: ubuntu-24.04 }
          - { target: aarch64-unknown-linux-gnu, runner: ubuntu-24.04-arm }
          - { target: x86_64-apple-darwin, runner: macos-15 }
          - { target: aarch64-apple-darwin, runner: macos-15 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/rust
        with:
          target: ${{ matrix.target }}
      - run: |
          deploy/release.sh image "$IMAGE"
          deploy/release.sh binary "$TARGET"
        env:
          IMAGE: ${{ needs.version.outputs.registry }}/sriov-operator:${{ needs.version.outputs.version }}
          TARGET: ${{ matrix.target }}
          SRIOV_OPERATOR_COMMIT: ${{ github.sha }}
      - name: Start the program on RHEL 8
        if: runner.os == 'Linux'
        run: |
          tar -C "$RUNNER_TEMP" --strip-components 1 -xzf target/release-files/sriov-operator-*-linux-*.tar.gz
          docker run --rm --volume "$RUNNER_TEMP/sriov-operator:/sriov-operator:ro" registry.access.redhat.com/ubi8/ubi-minimal /sriov-operator --version
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: files-${{ matrix.target }}
          path: target/release-files/*.tar.gz
          if-no-files-found: error

  # This job runs the build scripts of tools, so it can neither sign nor publish.
  manifests:
    needs: [version, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27"
          cache: false
      - uses: ./.github/actions/rust
      - run: |
          deploy/release.sh image "$IMAGE"
          deploy/release.sh manifests
        env:
          IMAGE: ${{ needs.version.outputs.registry }}/sriov-operator:${{ needs.version.outputs.version }}@${{ needs.image.outputs.digest }}
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: files-manifests
          path: target/release-files/*
          if-no-files-found: error

  publish:
    needs: [version, ci, full, binaries, manifests]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write # create the release
      packages: write # push the chart
      id-token: write # sign without a key
      attestations: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27"
          cache: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: files-*
          path: target/release-files
          merge-multiple: true
      - uses: docker/login-action@4907a6ddec9925e35a0a9e82d7399ccc52663121 # v4.1.0
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ secrets.GITHUB_TOKEN }}
      - uses: sigstore/cosign-installer@6f9f17788090df1f26f669e9d70d6ae9567deba6 # v4.1.2
      - name: Push and sign the chart
        run: |
          helm=$(tests/tools/helm/build.sh)/helm4
          "$helm" registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          "$helm" push "target/release-files/sriov-operator-$VERSION.tgz" "oci://$CHARTS" 2>&1 | tee pushed
          cosign sign --yes "$CHARTS/sriov-operator@$(sed -n 's/^Digest: //p' pushed)"
        env:
          TOKEN: ${{ github.token }}
          CHARTS: ${{ needs.version.outputs.registry }}/charts
          VERSION: ${{ needs.version.outputs.version }}
      - run: deploy/release.sh checksums
      - run: cosign sign-blob --yes --bundle target/release-files/SHA256SUMS.sigstore.json target/release-files/SHA256SUMS
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        with:
          subject-checksums: target/release-files/SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes target/release-files/*
        env:
          GH_TOKEN: ${{ github.token }}
