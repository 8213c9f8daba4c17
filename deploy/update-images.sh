#!/usr/bin/env bash
# Updates the images in chart/values.yaml and the base images in the Dockerfile. Digests come from
# the registry, through crane. Afterwards, `make generate` writes the images into the generated files.
#
#   update-images.sh                   Names the newer releases of the config daemon, the device
#                                      plugin and the CNI plugins, which a person adopts. Sets the
#                                      other images to the newest release of their project. Needs
#                                      git, and access to GitHub. If the registry does not answer,
#                                      the image gets only a tag, and the script says so.
#                                      A base image gets the newest digest of its tag, or stays as
#                                      it is. The tag of Rust follows rust-version in Cargo.toml.
#   update-images.sh --keep-versions   Adds the missing digests, and changes no tag and no digest.
#                                      Fails unless the registry has each image of the chart.
set -euo pipefail
export LC_ALL=C

deploy=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
values=$deploy/chart/values.yaml
dockerfile=$deploy/../Dockerfile
# Other sections of the values have keys with the same names.
section='/^images:/,/^[a-z]/'
git_host=${GIT_HOST:-https://github.com}

# value of the chart, repository of the image, and project
images="
sriovConfigDaemon            ghcr.io/k8snetworkplumbingwg/sriov-network-operator-config-daemon k8snetworkplumbingwg/sriov-network-operator
sriovCni                     ghcr.io/k8snetworkplumbingwg/sriov-cni                            k8snetworkplumbingwg/sriov-cni
ibSriovCni                   ghcr.io/k8snetworkplumbingwg/ib-sriov-cni                         k8snetworkplumbingwg/ib-sriov-cni
ovsCni                       ghcr.io/k8snetworkplumbingwg/ovs-cni-plugin                       k8snetworkplumbingwg/ovs-cni
rdmaCni                      ghcr.io/k8snetworkplumbingwg/rdma-cni                             k8snetworkplumbingwg/rdma-cni
sriovDevicePlugin            ghcr.io/k8snetworkplumbingwg/sriov-network-device-plugin          k8snetworkplumbingwg/sriov-network-device-plugin
metricsExporter              ghcr.io/k8snetworkplumbingwg/sriov-network-metrics-exporter       k8snetworkplumbingwg/sriov-network-metrics-exporter
metricsExporterKubeRbacProxy quay.io/brancz/kube-rbac-proxy                                    brancz/kube-rbac-proxy
"

newest_release() {
  git ls-remote --tags --refs "$git_host/$1" |
    sed -n 's|.*refs/tags/\(v[0-9]*\.[0-9]*\.[0-9]*\)$|\1|p' | sort -V | tail -n 1
}

set_image() {
  local changed
  # sed --in-place differs on macOS.
  changed=$(sed "$section s|^  $1: .*|  $1: $2|" "$values")
  echo "$changed" >"$values"
  echo "$1: $2"
}

# Prints the build argument and the default of each base image. A copy of only deploy/ has none.
base_images() {
  [[ ! -f $dockerfile ]] || sed -n 's/^ARG \([A-Z_]*_IMAGE\)=/\1 /p' "$dockerfile"
}

# Sets the default of a build argument to an image with its digest. Fails if the digest is unknown.
pin_base_image() {
  local found changed
  found=$(crane digest "$2") && [[ $found =~ ^sha256:[0-9a-f]{64}$ ]] || return 1
  # The callers test the result, which turns off `set -e`.
  changed=$(sed "s|^ARG $1=.*|ARG $1=$2@$found|" "$dockerfile") || exit
  echo "$changed" >"$dockerfile" || exit
  echo "$1: $2@$found"
}

update_base_images() {
  local argument image rust
  while read -r argument image; do
    [[ -n $argument ]] || continue
    image=${image%@*}
    if [[ $argument == RUST_IMAGE && $image =~ ^(.+):[0-9.]+(-[^/]+)?$ ]]; then
      rust=$(awk -F '"' '/^rust-version = / { print $2; exit }' "$deploy/../Cargo.toml")
      image=${BASH_REMATCH[1]}:$rust${BASH_REMATCH[2]}
    fi
    pin_base_image "$argument" "$image" ||
      echo "$argument: stays as it is, because the digest of $image is not known" >&2
  done <<<"$(base_images)"
}

# Looks up each image as the chart names it, which can be in a mirror, and adds its digest.
add_digests() {
  local value image found missing=()
  while read -r value _; do
    [[ -n $value ]] || continue
    image=$(sed -n "$section s|^  $value: *[\"']\{0,1\}\([^\"' ]*\).*|\1|p" "$values")
    # An empty value turns the component off.
    [[ -n $image ]] || continue
    if ! found=$(crane digest "$image") || [[ ! $found =~ ^sha256:[0-9a-f]{64}$ ]]; then
      missing+=("$image")
    elif [[ $image == *@* ]]; then
      echo "$value: $image"
    else
      set_image "$value" "$image@$found"
    fi
  done <<<"$images"
  while read -r value image; do
    # A lookup of a pinned base image would fail for users who reach only their mirror.
    [[ -n $value && $image != *@* ]] || continue
    pin_base_image "$value" "$image" || missing+=("$image")
  done <<<"$(base_images)"
  ((${#missing[@]} > 0)) || return 0
  echo "failed to find these images. Check their names and your access to the registry:" >&2
  printf '  %s\n' "${missing[@]}" >&2
  exit 1
}

command -v crane >/dev/null || { echo "failed to find crane: https://github.com/google/go-containerregistry" >&2; exit 2; }
case $* in
  "") ;;
  --keep-versions) add_digests; exit ;;
  *) echo "usage: ${0##*/} [--keep-versions]" >&2; exit 2 ;;
esac

while read -r value repository project; do
  [[ -n $value ]] || continue
  # The version in the chart, and its digest if it is known.
  read -r current known <<<"$(sed -n "s|^  $value: $repository:\([^@]*\)@\{0,1\}\(.*\)|\1 \2|p" "$values")" || true
  newest=$( (newest_release "$project"; [[ $current != v* ]] || echo "$current") | sort -V | tail -n 1)
  [[ -n $newest ]] || { echo "$project has no release" >&2; exit 1; }
  # A new version of a program that configures nodes or pods can reboot nodes, or break pods.
  if [[ $value != metricsExporter* && $newest != "$current" ]]; then
    echo "$value: keeps its tag. Test $newest on real nodes, and set it in $values"
    [[ -n $current ]] || continue
    newest=$current
  fi
  [[ $newest == "$current" ]] || known=""
  image=$repository:$newest
  [[ -n $known ]] || known=$(crane digest "$image" 2>/dev/null) || known=""
  [[ -n $known ]] || echo "$value: the digest of $image is not known" >&2
  set_image "$value" "$image${known:+@$known}"
done <<<"$images"
update_base_images
