# Runs the tests that take too long for each push, and looks for new advisories of the dependencies.
name: Weekly

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions: {}

jobs:
  full:
    permissions:
      contents: read
    uses: ./.github/workflows/full.yaml

  # Has only the tools that the README names, so curl downloads the files of releases.txt.
  fresh-machine:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/rust
      - name: Run the demo and the tests without conda, Go and root
        run: |
          docker run --rm --volume "$PWD:/source:ro" --volume "$(rustc --print sysroot):/rust:ro" debian:13 bash -ec '
            apt-get update && apt-get install --yes --no-install-recommends ca-certificates curl gcc git libc6-dev make
            useradd --create-home user && cp -R /source /home/user/source && chown -R user /home/user
            runuser -u user -- env PATH="/rust/bin:$PATH" make -C /home/user/source demo test'

  long:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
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
      # Without --keep-going, a failed test would hide a new advisory.
      - run: KUBEBUILDER_ASSETS=$(make -s control-plane) make long deny --keep-going

  # A release of Kubernetes can change an answer that the operator reads.
  latest-kubernetes:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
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
      - name: Download the latest release of Kubernetes
        run: |
          mkdir "$RUNNER_TEMP/kubernetes"
          cd "$RUNNER_TEMP/kubernetes"
          version=$(curl -fsSL --retry 3 https://dl.k8s.io/release/stable.txt)
          for program in kube-apiserver kube-controller-manager kubectl; do
            address=https://dl.k8s.io/release/$version/bin/linux/amd64/$program
            curl -fsSL --retry 3 --remote-name-all "$address" "$address.sha256"
            echo "$(cat "$program.sha256")  $program" | sha256sum --check
            chmod +x "$program"
          done
          ./kube-apiserver --version
          echo "KUBEBUILDER_ASSETS=$PWD" >>"$GITHUB_ENV"
      # Without this build, the tests would download an old etcd.
      - run: cp "$(tests/tools/control-plane/build.sh etcd)/etcd" "$KUBEBUILDER_ASSETS"
      - run: make test

  # Users build with the Go that they have. This job has no cache, so it compiles each program.
  newest-go:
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
          go-version: stable
          check-latest: true
          cache: false
      - run: make control-plane helm bundle --keep-going
      - run: tests/tools/cert-manager/build.sh
        if: ${{ !cancelled() }}

  # Fails for a new release of the upstream operator, until a person has adopted it.
  upstream:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with:
          python-version-file: .python-version
      - run: make upstream

  instructions:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: sudo apt-get update && sudo apt-get install --yes valgrind
      - uses: ./.github/actions/rust
      - run: cargo bench --locked --profile dist --bench bench -- instructions

  simulation:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/rust
      # The range is fixed, so that only a change of the code makes this job fail.
      - run: make simulate SIM_SEEDS=830000..830498
