#!/usr/bin/env bash
# Prints the manifests for `kubectl apply`: the chart with its defaults, in two parts. The CRDs and the namespace are separate, so that
# users can delete the operator without their policies and networks.
#
#   install-manifest.sh operator             deploy/install.yaml
#   install-manifest.sh namespace-and-crds   deploy/namespace-and-crds.yaml
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
helm=$("$here/../tests/helm/build.sh")/helm4
template=("$helm" template sriov-network-operator "$here/chart" --namespace sriov-network-operator)

echo "# Generated from deploy/chart by \`make generate\`. Do not edit."
case ${1:-} in
  operator) "${template[@]}" --no-hooks ;;
  namespace-and-crds)
    "${template[@]}" --show-only templates/namespace.yaml --set namespace.create=true
    for crd in "$here"/chart/crds/*.yaml; do cat "$crd"; done
    ;;
  *)
    echo "usage: ${0##*/} operator|namespace-and-crds" >&2
    exit 2
    ;;
esac
