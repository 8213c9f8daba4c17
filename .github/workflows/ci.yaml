name: CI

on:
  push:
    branches: [main]
  pull_request:
  # release.yaml runs these jobs for a tag. It grants them only `contents: read`.
  workflow_call:

# A newer push replaces the run of an older one. A caller with the same group would deadlock.
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

permissions: {}

jobs:
  gate:
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        part: [quick, slow, cluster, cert-manager, lints]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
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
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with:
          python-version-file: .python-version
      - id: rust
        uses: ./.github/actions/rust
      # A release runs no cached program, because each of its jobs can upload files that the
      # release then signs.
      - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        if: github.ref_type != 'tag'
        with:
          path: |
            ~/.cache/sriov-operator
            ~/.cargo/registry
            ~/.cargo/advisory-dbs
            target/debug
            target/lints/debug
          key: ${{ matrix.part }}-${{ steps.rust.outputs.version }}-${{ hashFiles('Cargo.*', 'tests/tools/**/go.sum', '.ci/*') }}
      - run: .ci/run ${{ matrix.part }}
      - name: Keep only the dependencies for the cache
        run: |
          cargo clean --package sriov-operator
          CARGO_TARGET_DIR=target/lints cargo clean --package sriov-operator

  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - id: rust
        uses: ./.github/actions/rust
      - uses: docker/setup-buildx-action@37fe631027851001ddb9b187196cc803df7f5f0e # v4.3.0
      - uses: docker/build-push-action@53b7df96c91f9c12dcc8a07bcb9ccacbed38856a # v7.3.0
        with:
          platforms: linux/amd64,linux/arm64
          build-args: RUST_TOOLCHAIN=${{ steps.rust.outputs.version }}
          push: false
          cache-from: type=gha
          cache-to: type=gha,mode=max

  # Fails unless each default image of the chart is in its registry.
  default-images:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: go install github.com/google/go-containerregistry/cmd/crane@v0.20.6
      - run: PATH=$PATH:$(go env GOPATH)/bin make images KEEP_VERSIONS=1

  # The command line also runs on macOS.
  macos:
    runs-on: macos-15
    timeout-minutes: 30
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/rust
      - run: cargo check --locked --bins

  # Makes the files of a release, without a registry and without signatures.
  release-files:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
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
      - run: make release
      - name: Start the program on RHEL 8
        run: |
          tar -C "$RUNNER_TEMP" --strip-components 1 -xzf target/release-files/sriov-operator-*-linux-*.tar.gz
          docker run --rm --volume "$RUNNER_TEMP/sriov-operator:/sriov-operator:ro" registry.access.redhat.com/ubi8/ubi-minimal /sriov-operator --version
