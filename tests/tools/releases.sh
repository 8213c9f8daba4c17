# shellcheck shell=bash
# Functions that download the releases of releases.txt with curl.

# shellcheck source=tests/tools/programs.sh
source "$(dirname "${BASH_SOURCE[0]}")/programs.sh"

releases=$(dirname "${BASH_SOURCE[0]}")/releases.txt
architecture=${HOSTTYPE/x86_64/amd64}
architecture=${architecture/aarch64/arm64}

# fetch_verified ADDRESS CHECKSUM FILE: downloads a file, and compares its SHA-256 or SHA-512 sum.
fetch_verified() {
  local tool=sha512sum actual
  ((${#2} != 64)) || tool=sha256sum
  # A slow transfer may take any time, but fails after a minute without data.
  curl --fail --silent --show-error --location --globoff --connect-timeout 10 \
    --speed-limit 1 --speed-time 60 --output "$3" --url "$1" || return
  actual=$("$tool" <"$3" | cut -d' ' -f1) || return
  [[ $actual != "$2" ]] || return 0
  echo "the checksum of $1 is $actual, but must be $2" >&2
  return 1
}

# unpack ADDRESS CHECKSUM: downloads an archive into the staging directory of fill_cache.
unpack() {
  fetch_verified "$1" "$2" "$staging/archive" &&
    mkdir "$staging/files" &&
    tar -xzof - -C "$staging/files" <"$staging/archive"
}

# keep FILE NAME: adds a program to the result of fill_cache.
keep() { mkdir -p "$result" && chmod +x "$1" && mv "$1" "$result/$2"; }

# look_in_release NAME FUNCTION: takes the programs of a pinned release. The function downloads
# them for fill_cache, and gets the address, the checksum and the name.
look_in_release() {
  local address checksum directory
  read -r address checksum <<<"$(sed -n "s/^$1 $architecture //p" "$releases")"
  directory=$cache/release-$1-${checksum:0:12}
  if [[ -n $address && ! -d $directory ]] && has_curl; then
    attempt "download $1 with curl" fill_cache "$directory" "$2" "$address" "$checksum" "$1" || true
  fi
  look_in "$directory"
}
