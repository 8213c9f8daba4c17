#!/usr/bin/env bash
# Creates the files of a release in target/release-files. `make release` runs all steps on this machine, without a registry.
# It ends with what would still stop a tag.
#
#   release.sh version TAG       checks that everything names this version and that nothing stops its release, and prints it
#   release.sh image IMAGE       sets the image of the operator in the chart. Run this before the other steps.
#   release.sh binary [TARGET]   builds the program for a platform (default: this machine), and checks that it starts on RHEL 8
#   release.sh manifests         writes the chart, the manifests, the OLM bundle, the list of images and the SBOM
#   release.sh checksums         writes SHA256SUMS of all files
set -euo pipefail
export LC_ALL=C
cd "$(dirname "${BASH_SOURCE[0]}")/.."

sbom_version=0.10.0
zig_version=0.17.1
zigbuild_version=0.24.1
# The glibc of RHEL 8.
glibc=2.28
cache=${XDG_CACHE_HOME:-$HOME/.cache}/sriov-operator
files=target/release-files
version=$(awk -F '"' '/^version = / { print $2; exit }' Cargo.toml)

fail() {
  echo "release: $*" >&2
  exit 1
}

check_version() {
  local chart=deploy/chart/Chart.yaml
  grep -qx "version: $version" "$chart" || fail "$chart has another version than Cargo.toml, $version"
  grep -qx "appVersion: $version" "$chart" || fail "$chart has another appVersion than Cargo.toml, $version"
}

# Prints a line for each thing that stops a tag, although the files can be built.
list_blockers() {
  local images
  grep -qx "## $version" CHANGELOG.md || echo "- CHANGELOG.md has no section for $version."
  images=$({
    sed -n '/^images:/,/^[a-z]/s/^  \([A-Za-z]*\): [^"@]*$/images.\1/p' deploy/chart/values.yaml
    sed -n 's/^ARG \([A-Z_]*_IMAGE\)=[^@]*$/\1/p' Dockerfile
  } | xargs)
  [[ -z $images ]] || echo "- These images have no digest: ${images// /, }. Run: make images generate KEEP_VERSIONS=1"
}

check_tag() {
  local blockers
  check_version
  [[ $1 == "v$version" ]] || fail "the tag is $1, but Cargo.toml has version $version"
  blockers=$(list_blockers)
  [[ -z $blockers ]] || fail "the tag $1 cannot be released:"$'\n'"$blockers"
  echo "$version"
}

report_blockers() {
  local blockers
  blockers=$(list_blockers)
  if [[ -z $blockers ]]; then
    echo "No check stops the tag v$version."
  else
    printf 'This would still stop the tag v%s:\n%s\n' "$version" "$blockers"
  fi
}

set_image() {
  local values=deploy/chart/values.yaml shared=deploy/chart/files/shared-values.yaml changed
  # sed --in-place differs on macOS.
  changed=$(sed "/^images:/,/^[a-z]*:/ s|^  operator: .*|  operator: $1|" "$values")
  echo "$changed" >"$values"
  # The chart uses this default if the values name the image of the upstream operator.
  changed=$(sed "s|^  images\.operator: { type: text, default: \"[^\"]*\"|  images.operator: { type: text, default: \"$1\"|" "$shared")
  echo "$changed" >"$shared"
}

# The linker of the machine would require the glibc of the machine. Zig compiles and links for an older one. Needs Python 3.
build_for_linux() {
  local tools=$cache/zig-$zig_version-zigbuild-$zigbuild_version
  if [[ ! -x $tools/bin/cargo-zigbuild ]]; then
    python3 -m venv "$tools"
    "$tools/bin/pip" install --quiet --only-binary :all: "ziglang==$zig_version" "cargo-zigbuild==$zigbuild_version"
  fi
  PATH=$tools/bin:$PATH "$tools/bin/cargo-zigbuild" zigbuild --profile dist --locked --bin sriov-operator --target "$1.$glibc"
}

binary() {
  local target=${1:-$(rustc -vV | sed -n 's/^host: //p')} platform folder
  case $target in
    x86_64-unknown-linux-gnu) platform=linux-amd64 ;;
    aarch64-unknown-linux-gnu) platform=linux-arm64 ;;
    x86_64-apple-darwin) platform=darwin-amd64 ;;
    aarch64-apple-darwin) platform=darwin-arm64 ;;
    *) fail "$target is not a platform of the releases" ;;
  esac
  case $platform in
    linux-*) build_for_linux "$target" ;;
    *) cargo build --profile dist --locked --bin sriov-operator --target "$target" ;;
  esac
  folder=sriov-operator-$version-$platform
  mkdir -p "$files" "target/$folder"
  cp "target/$target/dist/sriov-operator" LICENSE NOTICE "target/$folder/"
  deploy/licenses.sh "$target" >"target/$folder/THIRD-PARTY-LICENSES"
  # kubectl finds its plugin and the completions of the plugin by these names.
  ln -sf sriov-operator "target/$folder/kubectl-sriov"
  ln -sf sriov-operator "target/$folder/kubectl_complete-sriov"
  tar -C target -czf "$files/$folder.tar.gz" "$folder"
  rm -r "target/$folder"
  [[ $platform != linux-* ]] || deploy/check-glibc.sh "$files/$folder.tar.gz"
}

manifests() {
  local helm sbom
  helm=$(tests/tools/helm/build.sh)/helm4
  mkdir -p "$files"
  "$helm" package deploy/chart --destination "$files"
  deploy/install-manifest.sh operator >"$files/install.yaml"
  deploy/install-manifest.sh namespace-and-crds >"$files/namespace-and-crds.yaml"
  deploy/olm/bundle.sh target/olm-bundle
  tar -C target/olm-bundle -czf "$files/sriov-operator-$version-olm-bundle.tgz" .
  sed -n 's/^      image: //p' target/olm-bundle/manifests/clusterserviceversion-*.yaml >"$files/images.txt"
  sbom=$cache/cargo-sbom-$sbom_version
  [[ -x $sbom/bin/cargo-sbom ]] || cargo install --quiet --locked --version "$sbom_version" --root "$sbom" cargo-sbom
  "$sbom/bin/cargo-sbom" --output-format spdx_json_2_3 >"$files/sriov-operator-$version.spdx.json"
}

checksums() {
  rm -f "$files"/SHA256SUMS*
  (cd "$files" && sha256sum -- * >SHA256SUMS)
}

case ${1:-} in
  version) check_tag "${2:?the tag is missing}" ;;
  image) set_image "${2:?the image is missing}" ;;
  binary) binary "${2:-}" ;;
  manifests) manifests ;;
  checksums) checksums ;;
  "")
    check_version
    rm -rf "$files"
    binary
    manifests
    checksums
    ls -l "$files"
    report_blockers
    ;;
  *) fail "unknown step $1" ;;
esac
