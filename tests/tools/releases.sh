# shellcheck shell=bash
# Functions that download the releases of releases.txt with curl.

# shellcheck source=tests/tools/programs.sh
source "$(dirname "${BASH_SOURCE[0]}")/programs.sh"

releases=$(dirname "${BASH_SOURCE[0]}")/releases.txt
case $HOSTTYPE in
  x86_64) architecture=amd64 ;;
  aarch64) architecture=arm64 ;;
  powerpc64le) architecture=ppc64le ;;
  *) architecture=$HOSTTYPE ;;
esac
curl_timeout_code=28
has_timed_out=false

# pinned NAME: prints the address and the checksum of a release for this machine, if one exists.
pinned() { sed -n "s/^$1 $architecture //p" "$releases"; }

# fetch ADDRESS FILE SECONDS: downloads a file. A slow transfer may take any time, but fails after
# that many seconds without data.
fetch() {
  curl --fail --silent --show-error --location --globoff --connect-timeout 10 \
    --speed-limit 1 --speed-time "$3" --output "$2" --url "$1"
}

# fetch_verified ADDRESS CHECKSUM FILE: downloads a file, and compares its SHA-256 or SHA-512 sum.
fetch_verified() {
  local tool=sha512sum actual
  ((${#2} != 64)) || tool=sha256sum
  echo "receiving ${1##*/}"
  fetch "$1" "$3" 60 || return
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

# look_in_download NAME COMMAND...: takes the programs that the command of fill_cache downloads.
look_in_download() {
  local directory
  directory=$cache/release-$1-$(sha256sum <<<"$architecture ${*:3}" | cut -c1-12)
  # After a timeout, each further download would delay the next source by the same time.
  if [[ ! -d $directory ]] && $may_connect && has_curl && ! $has_timed_out; then
    attempt "download $1 with curl" fill_cache "$directory" "${@:2}" ||
      (($? != curl_timeout_code)) || has_timed_out=true
  fi
  look_in "$directory"
}

# look_in_release NAME FUNCTION: takes the programs of a pinned release. The function downloads
# them, and gets the address, the checksum and the name.
look_in_release() {
  local address checksum
  read -r address checksum <<<"$(pinned "$1")"
  [[ -z $address ]] || look_in_download "$1" "$2" "$address" "$checksum" "$1"
}
