#!/usr/bin/env bash
# Provides etcd, kube-apiserver, kube-controller-manager and kubectl for the tests and the demo.
#
#   build.sh [--download] [PROGRAM...]     the default is these four. The tests of `explain` also ask for kube-scheduler.
#
# The last line on stdout is the directory that contains them. Progress goes to stderr.
# Each program comes from the first of these sources:
#
#   1. the directory KUBEBUILDER_ASSETS
#   2. with --download: conda-forge, if micromamba or conda is installed
#   3. with --download: the releases of ../releases.txt, if curl is installed
#   4. a build from the Go modules that go.mod pins, which is the newest supported Kubernetes
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/tools/releases.sh
source "$here/../releases.sh"

conda_kubernetes=1.34.3
conda_etcd=3.4.16
version=$(awk '$1 == "k8s.io/kubernetes" { print $2; exit }' "$here/go.mod")
minor=$(cut -d. -f2 <<<"$version")
built=$cache/control-plane-$version-$(cat "$here/go.mod" "$here/go.sum" | sha256sum | cut -c1-12)

declare -A go_package=(
  [etcd]=go.etcd.io/etcd/server/v3
  [kube-apiserver]=k8s.io/kubernetes/cmd/kube-apiserver
  [kube-controller-manager]=k8s.io/kubernetes/cmd/kube-controller-manager
  [kube-scheduler]=k8s.io/kubernetes/cmd/kube-scheduler
  [kubectl]=k8s.io/kubernetes/cmd/kubectl
)
declare -A minutes=([etcd]=2 [kube-apiserver]=6 [kube-controller-manager]=3 [kube-scheduler]=3 [kubectl]=1)

# look_in_package PACKAGE=VERSION PROGRAM...
look_in_package() {
  local program directory
  for program in "${@:2}"; do
    is_missing "$program" || continue
    if directory=$(conda_forge "$@"); then look_in "$directory"; fi
    return
  done
}

download_program() { fetch_verified "$1" "$2" "$staging/program" && keep "$staging/program" "$3"; }

download_envtest() { unpack "$1" "$2" && chmod +x "$staging"/files/*/envtest/* && mv "$staging"/files/*/envtest "$result"; }

look_in_downloads() {
  look_in_package "etcd=$conda_etcd" etcd
  look_in_package "kubernetes-server=$conda_kubernetes" kube-apiserver kube-controller-manager
  # The cache has one directory for each text of a package, with only the programs that were asked for.
  look_in_package "kubernetes-server==$conda_kubernetes" kube-scheduler
  look_in_package "kubernetes-client=$conda_kubernetes" kubectl
  if is_missing etcd || is_missing kube-apiserver || is_missing kubectl; then look_in_release envtest download_envtest; fi
  ! is_missing kube-controller-manager || look_in_release kube-controller-manager download_program
}

build() {
  local stamp="-X k8s.io/component-base/version"
  step "build $1 for Kubernetes $version (about ${minutes[$1]} min on 2 cores)" go_build "$here" "$built/$1" "${go_package[$1]}" \
    "$stamp.gitVersion=$version $stamp.gitMajor=1 $stamp.gitMinor=$minor"
}

may_download=false
for argument; do
  if [[ $argument == --download ]]; then
    may_download=true
  elif [[ -n $argument && -n ${go_package[$argument]:-} ]]; then
    missing+=("$argument")
  else
    say "the argument is $argument, but must be --download, etcd, kube-apiserver, kube-controller-manager, kube-scheduler or kubectl"
    exit 2
  fi
done
((${#missing[@]} > 0)) || missing=(etcd kube-apiserver kube-controller-manager kubectl)

# This directory has only programs whose download has failed, so that no later run waits for it
# again. A build on request stays apart, or it would change the version of each later test.
if $may_download; then built+=-fallback; fi

look_in_kubebuilder_assets
look_in "$built"
if $may_download; then look_in_downloads; fi
build_missing "$here" "$built" build
print_directory "$built"
