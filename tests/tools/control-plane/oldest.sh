#!/usr/bin/env bash
# Provides kube-apiserver and kube-controller-manager of the oldest supported Kubernetes, which `kubeVersion` of the chart names.
#
# The last line on stdout is the directory that contains them, for KUBEBUILDER_ASSETS. The binaries are those of conda-forge, because
# a second build from source needs ten minutes.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/tools/programs.sh
source "$here/../programs.sh"

version=$(sed -n 's/^kubeVersion: ">=\([0-9]*\.[0-9]*\)\..*/\1/p' "$here/../../../deploy/chart/Chart.yaml")
if ! conda_forge "kubernetes-server=$version" kube-apiserver kube-controller-manager; then
  conda_installer >/dev/null || say "failed to download Kubernetes $version: install micromamba or conda"
  exit 2
fi
