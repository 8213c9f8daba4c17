# Runs the tests that take too long for each push, and looks for new advisories of the dependencies.
name: Weekly

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions: {}

jobs:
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
      # Reads the cache of ci.yaml, which matches only with the same paths.
      - uses: actions/cache/restore@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: |
            ~/.cache/sriov-operator
            ~/.cargo/registry
            ~/.cargo/advisory-dbs
          key: ci-${{ hashFiles('Cargo.lock', 'tests/**/go.sum', '.ci/*') }}
          restore-keys: ci-
      - run: rustup toolchain install stable --profile minimal && rustup default stable
      # Without --keep-going, a failed test would hide a new advisory.
      - run: make long deny --keep-going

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
      - run: rustup toolchain install stable --profile minimal && rustup default stable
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
      - run: tests/tools/control-plane/build.sh etcd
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
      # Another compiler gives other counts.
      - run: rustup toolchain install 1.100.1 --profile minimal && rustup default 1.100.1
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
      - run: rustup toolchain install stable --profile minimal && rustup default stable
      # The range is fixed, so that only a change of the code makes this job fail.
      - run: make simulate SIM_SEEDS=830000..830498
