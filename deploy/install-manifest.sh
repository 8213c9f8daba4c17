#!/usr/bin/env bash
# Prints the manifests for `kubectl apply`: the chart with its defaults, in two parts. The CRDs and the namespace are separate, so that
# users can delete the operator without their policies and networks.
#
#   install-manifest.sh operator             deploy/install.yaml
#   install-manifest.sh namespace-and-crds   deploy/namespace-and-crds.yaml
set -euo pipefail
export LC_ALL=C

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
helm=$("$here/../tests/tools/helm/build.sh" --download)/helm4

# Renders the chart without the blank lines at the end of each object, because they differ between versions of Helm.
render() {
  "$helm" template sriov-network-operator "$here/chart" --namespace sriov-network-operator "$@" |
    awk '/^ *$/ { blank = blank $0 "\n"; next } $0 != "---" { printf "%s", blank } { blank = ""; print }'
}

echo "# Generated from deploy/chart by \`make generate\`. Do not edit."
case ${1:-} in
  operator)
    echo "# Apply namespace-and-crds.yaml first. No image of the operator is published, so build one, and"
    echo "# replace its name in this file. docs/install/helm.md has the commands."
    echo "# Do not let targetNamespace, namespace or namePrefix of Flux or Kustomize change this file. Its admission"
    echo "# policies contain the names as text, and would protect nothing. For another namespace, use the chart."
    render --no-hooks
    ;;
  namespace-and-crds)
    render --show-only templates/namespace.yaml --set namespace.create=true
    for crd in "$here"/chart/crds/*.yaml; do cat "$crd"; done
    ;;
  *)
    echo "usage: ${0##*/} operator|namespace-and-crds" >&2
    exit 2
    ;;
esac
