#!/usr/bin/env bash
# Provides Helm 4 and Helm 3 for the tests of the chart, as helm4 and helm3.
#
#   build.sh [--download]
#
# The last line on stdout is the directory that contains both. Progress goes to stderr. Each comes from the first of these sources:
#
#   1. with --download: the directory KUBEBUILDER_ASSETS
#   2. an earlier build in the cache
#   3. with --download: conda-forge, if micromamba or conda is installed
#   4. with --download: the releases of ../releases.txt, if curl is installed
#   5. a build from the Go modules that go.mod pins
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/tools/releases.sh
source "$here/../releases.sh"

declare -A conda_version=([helm4]=4.2.0 [helm3]=3.19.0)
built=$cache/helm-$(cat "$here/go.mod" "$here/go.sum" | sha256sum | cut -c1-12)
kubernetes=$(awk '$1 == "k8s.io/client-go" { split($2, part, "."); print part[2]; exit }' "$here/go.mod")

download_helm() { unpack "$1" "$2" && keep "$staging/files/linux-$architecture/helm" "$3"; }

look_in_downloads() {
  local name directory
  for name in "${missing[@]}"; do
    if directory=$(conda_forge "kubernetes-helm=${conda_version[$name]}" helm); then take "$name" "$directory/helm"; fi
  done
  for name in "${missing[@]}"; do look_in_release "$name" download_helm; done
}

build() {
  local major=${1#helm} stamp="-X helm.sh/helm/v3/pkg"
  # `helm template` renders charts for this version of Kubernetes. Helm 4 finds the version by itself.
  step "build Helm $major (about 2 min on 2 cores)" go_build "$here" "$built/$1" "helm.sh/helm/v$major/cmd/helm" \
    "$stamp/chartutil.k8sVersionMajor=1 $stamp/chartutil.k8sVersionMinor=$kubernetes \
     $stamp/lint/rules.k8sVersionMajor=1 $stamp/lint/rules.k8sVersionMinor=$kubernetes"
}

missing=(helm4 helm3)
case $* in
  "") look_in "$built" ;;
  --download)
    look_in_kubebuilder_assets
    look_in "$built"
    look_in_downloads
    ;;
  *)
    say "the argument is $*, but must be --download"
    exit 2
    ;;
esac
build_missing "$here" "$built" build
print_directory "$built"
