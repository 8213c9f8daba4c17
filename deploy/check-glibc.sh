#!/usr/bin/env bash
# Checks that Linux programs start on RHEL 8: they need only its libraries, and no newer version of a symbol. Needs readelf.
#
# Usage: check-glibc.sh FILE... A file is a program, or an archive of a release (*.tar.gz), for any architecture.
set -euo pipefail
export LC_ALL=C

# The newest symbol versions of glibc and libgcc_s in RHEL 8.
newest_glibc=2.28
newest_gcc=7.0.0
libraries='ld-linux-aarch64.so.1 ld-linux-x86-64.so.2 libc.so.6 libdl.so.2 libgcc_s.so.1 libm.so.6 libpthread.so.0 librt.so.1 libutil.so.1'

is_at_most() { [[ $(printf '%s\n' "$1" "$2" | sort -V | tail -n 1) == "$2" ]]; }

# Prints one line for each reason why a program does not start.
problems() {
  local headers library version
  if ! headers=$(readelf --wide --dynamic --version-info "$1" 2>&1) || [[ $headers == *'readelf: Error'* ]]; then
    echo "is not a Linux program: ${headers##*$'\n'}"
    return
  fi
  sed -n 's/.*(NEEDED).*\[\(.*\)\]$/\1/p' <<<"$headers" | while read -r library; do
    [[ " $libraries " == *" $library "* ]] || echo "needs the library $library"
  done
  # The loader reads this list, which also has versions without a symbol, such as GLIBC_ABI_DT_RELR.
  sed -n '/^Version needs section/,/^$/ s/.* Name: \([^ ]*\) .*/\1/p' <<<"$headers" | sort -u | while read -r version; do
    case $version in
      GLIBC_[0-9]*) is_at_most "${version#GLIBC_}" "$newest_glibc" ;;
      GCC_[0-9]*) is_at_most "${version#GCC_}" "$newest_gcc" ;;
      *) false ;;
    esac || echo "needs $version"
  done
}

if (($# == 0)); then
  echo "usage: ${0##*/} FILE..." >&2
  exit 2
fi
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
status=0
for file in "$@"; do
  program=$file
  if [[ $file == *.tar.gz ]]; then
    program=$scratch/sriov-operator
    tar -xzOf "$file" "$(basename "$file" .tar.gz)/sriov-operator" >"$program"
  fi
  found=$(problems "$program")
  if [[ -z $found ]]; then
    echo "$file needs no more than glibc $newest_glibc"
  else
    echo "$file does not start on RHEL 8 (glibc $newest_glibc), because it" >&2
    echo "  ${found//$'\n'/$'\n'  }" >&2
    status=1
  fi
done
exit "$status"
