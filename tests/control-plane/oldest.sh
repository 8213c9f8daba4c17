#!/usr/bin/env bash
# Provides kube-apiserver and kube-controller-manager of the oldest supported Kubernetes, which `kubeVersion` of the chart names.
#
# The last line on stdout is the directory that contains them, for KUBEBUILDER_ASSETS. The binaries are those of conda-forge, because
# a second build from source needs ten minutes.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
version=$(sed -n 's/^kubeVersion: ">=\([0-9]*\.[0-9]*\)\..*/\1/p' "$here/../../deploy/chart/Chart.yaml")
root=${XDG_CACHE_HOME:-$HOME/.cache}/sriov-operator
directory=$root/control-plane-oldest-$version

say() { echo "control plane: $*" >&2; }

if [[ ! -d $directory ]]; then
  if ! installer=$(command -v micromamba || command -v conda); then
    say "downloading Kubernetes $version needs micromamba or conda"
    exit 2
  fi
  say "downloading Kubernetes $version ..."
  mkdir -p "$root"
  staging=$(mktemp -d "$root/.oldest.XXXXXX")
  trap 'rm -rf "$staging"' EXIT
  if ! timeout 300 "$installer" create --quiet --yes --no-deps --override-channels --channel conda-forge \
    --prefix "$staging/packages" "kubernetes-server=$version" >&2; then
    say "failed to download Kubernetes $version"
    exit 2
  fi
  mkdir "$staging/bin"
  cp "$staging"/packages/bin/{kube-apiserver,kube-controller-manager} "$staging/bin/"
  # Another caller may have been faster, with the same files.
  mv -T "$staging/bin" "$directory" 2>/dev/null || true
fi
echo "$directory"
