# shellcheck shell=bash
# Functions that find, download and build the programs of the tests. The caller sets `missing` to the names that it needs, and tries one
# source after the other. A program appears in the cache only when it is complete, so that an interrupted set-up continues where it stopped.

# shellcheck source=tests/tools/steps.sh
source "$(dirname "${BASH_SOURCE[0]}")/steps.sh"

missing=()
declare -A found=()

is_missing() { [[ " ${missing[*]} " == *" $1 "* ]]; }

# take NAME FILE: uses the file for a missing program, if the file is executable.
take() {
  local name left=()
  is_missing "$1" && [[ -x $2 ]] || return 0
  found[$1]=$2
  for name in "${missing[@]}"; do
    [[ $name == "$1" ]] || left+=("$name")
  done
  missing=("${left[@]}")
}

# Takes the missing programs that a directory contains.
look_in() {
  local name
  for name in "${missing[@]}"; do take "$name" "$1/$name"; done
}

look_in_kubebuilder_assets() {
  [[ -n ${KUBEBUILDER_ASSETS:-} ]] || return 0
  if [[ ! -d $KUBEBUILDER_ASSETS ]]; then
    say "KUBEBUILDER_ASSETS=$KUBEBUILDER_ASSETS is no directory: name one that holds etcd and kube-apiserver, or unset it"
    exit 2
  fi
  look_in "$(cd "$KUBEBUILDER_ASSETS" && pwd)"
}

# Returns if Go 1.21 or newer is installed, which can download the toolchain that a module needs.
has_go() { [[ $(GOTOOLCHAIN=local go version 2>/dev/null) =~ go1\.([0-9]+) ]] && ((BASH_REMATCH[1] >= 21)); }

# choose_go MODULE: lets Go download the version that the module needs. Some distributions turn that off.
choose_go() {
  export GOTOOLCHAIN=auto
  GOWORK=off go list -C "$1" -m >/dev/null || exit_without_go "$(awk '$1 == "go" { print $2 }' "$1/go.mod")"
}

# exit_without_go VERSION: names the programs that need this version of Go, and ends the script.
exit_without_go() {
  say "failed to build ${missing[*]}: install Go $1 or newer (https://go.dev/dl/)." \
    "Without Go, make demo and make test need curl and a connection, or KUBEBUILDER_ASSETS"
  exit 2
}

has_curl() { command -v curl >/dev/null; }

conda_installer() { command -v micromamba || command -v conda; }

# conda_create ARGUMENT...: creates an environment with packages of conda-forge.
conda_create() { timeout --foreground 300 "$(conda_installer)" create --yes --override-channels --channel conda-forge "$@"; }

# install_package PACKAGE PROGRAM...: copies programs of a package of conda-forge, for fill_cache.
install_package() {
  local program
  conda_create --no-deps --prefix "$staging/package" "$1" && mkdir "$result" || return
  for program in "${@:2}"; do
    # A package can contain a program that does not start on this machine.
    cp "$staging/package/bin/$program" "$result/" && "$result/$program" --help >/dev/null || return
  done
}

# conda_forge PACKAGE=VERSION PROGRAM...: prints the directory with these programs of the package, and downloads them the first time.
conda_forge() {
  local package=$1 directory=$cache/conda-forge-${1/=/-}
  shift
  if [[ ! -d $directory ]]; then
    conda_installer >/dev/null || return
    attempt "download ${package/=/ } from conda-forge" \
      fill_cache "$directory" install_package "$package" "$@" || return
  fi
  echo "$directory"
}

# go_build MODULE FILE PACKAGE LDFLAGS [GCFLAGS]: builds a package with the versions that go.mod in the directory MODULE pins.
go_build() (
  part=$(dirname "$2")/.$(basename "$2").$$
  trap 'rm -f "$part"' EXIT
  # The linker drops the debug information, so the compiler need not write it.
  cd "$1" && CGO_ENABLED=0 GOWORK=off go build -v -mod=readonly -buildvcs=false -gcflags="all=-dwarf=false ${5:-}" \
    -o "$part" -ldflags "-s -w $4" "$3" && mv "$part" "$2"
)

# build_missing MODULE DIRECTORY FUNCTION: calls the function with the name of each missing program.
# The function builds it from the module into the directory.
build_missing() {
  local module=$1 directory=$2 build=$3 name
  ((${#missing[@]} > 0)) || return 0
  has_go || exit_without_go 1.21
  choose_go "$module"
  mkdir -p "$directory"
  exec 9>"$directory/.lock"
  flock -n 9 || step "wait for another build" flock 9
  for name in "${missing[@]}"; do
    [[ -x $directory/$name ]] || "$build" "$name"
  done
  exec 9>&-
  look_in "$directory"
}

link_found() {
  local name
  mkdir "$result" || return
  for name in "${!found[@]}"; do ln -s "${found[$name]}" "$result/$name" || return; done
}

# Prints a directory that contains all found programs: the directory of the builds, or one with links.
print_directory() {
  local built=$1 name links=() is_built=true directory
  for name in "${!found[@]}"; do
    links+=("$name ${found[$name]}")
    [[ ${found[$name]} == "$built/$name" ]] || is_built=false
  done
  if $is_built; then
    echo "$built"
    return
  fi
  directory=$cache/links-$(printf '%s\n' "${links[@]}" | sort | sha256sum | cut -c1-12)
  [[ -d $directory ]] || fill_cache "$directory" link_found
  echo "$directory"
}
