# The full run: the gate, the newest and the oldest Kubernetes, Argo CD, the soak, the kept demo and
# the package. It has no cache, because a release runs it too.
name: Full run

on:
  workflow_call:
  workflow_dispatch:

permissions: {}

jobs:
  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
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
      - uses: ./.github/actions/rust
      - run: .ci/run all
