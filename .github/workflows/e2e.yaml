# Follows the life of an installation on a cluster of two nodes, twice. `make e2e` does the same on any cluster.
name: End-to-end

on:
  push:
    branches: [main]
  pull_request:

concurrency:
  group: e2e-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

permissions: {}

jobs:
  kind:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: read
    env:
      KUBECONFIG: ${{ github.workspace }}/target/e2e.kubeconfig
      IMAGE: sriov-operator:e2e
      NEXT_IMAGE: sriov-operator:e2e-next
      NODE_IMAGE: sriov-operator-e2e-node:1
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - id: rust
        uses: ./.github/actions/rust
      - uses: docker/setup-buildx-action@37fe631027851001ddb9b187196cc803df7f5f0e # v4.3.0
      - uses: docker/build-push-action@53b7df96c91f9c12dcc8a07bcb9ccacbed38856a # v7.3.0
        with:
          build-args: RUST_TOOLCHAIN=${{ steps.rust.outputs.version }}
          load: true
          tags: |
            ${{ env.IMAGE }}
            ${{ env.NEXT_IMAGE }}
          cache-from: type=gha
          cache-to: type=gha,mode=max
      - run: docker build --tag "$NODE_IMAGE" tests/e2e/node
      # The runner has kind, kubectl and Helm.
      - run: |
          mkdir -p target
          kind create cluster --config tests/e2e/kind.yaml
          kind load docker-image "$IMAGE" "$NEXT_IMAGE" "$NODE_IMAGE"
      - name: Install cert-manager
        run: |
          kubectl apply -f "https://github.com/cert-manager/cert-manager/releases/download/$VERSION/cert-manager.yaml"
          kubectl -n cert-manager wait --for=condition=Available --timeout=5m deployment --all
        env:
          VERSION: v1.21.1
      - run: make e2e
      - run: make e2e
