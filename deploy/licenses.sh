#!/usr/bin/env bash
# Prints the licenses of the libraries in the program, for the image and the released binaries. Equal texts appear once.
#
# Usage: licenses.sh [TARGET [FEATURES]]: the target of the program (default: this machine), and its Cargo features
set -euo pipefail
export LC_ALL=C
cd "$(dirname "${BASH_SOURCE[0]}")/.."

target=${1:-$(rustc -vV | sed -n 's/^host: //p')}
sources=${CARGO_HOME:-$HOME/.cargo}/registry/src
packages=$(cargo tree --locked --edges normal --prefix none --no-dedupe --target "$target" --features "${2:-}" --format '{p}|{l}' | sort -u)
texts=$(mktemp -d)
trap 'rm -rf "$texts"' EXIT

echo "sriov-operator contains these libraries, and the standard library of Rust (MIT OR Apache-2.0):"
echo
while IFS='|' read -r package license; do
  read -r name version _ <<<"$package"
  [[ $name != sriov-operator ]] || continue
  echo "  $name ${version#v}: ${license:-see its text below}"
  for file in "$sources"/*/"$name-${version#v}"/*; do
    case ${file##*/} in
      LICENSE* | LICENCE* | COPYING* | COPYRIGHT* | NOTICE* | UNLICENSE* | license*) [[ -f $file ]] || continue ;;
      *) continue ;;
    esac
    # Copies of a text often differ in their white space only.
    text=$texts/$(tr -s '[:space:]' ' ' <"$file" | cksum | tr ' ' -)
    [[ -e $text.text ]] || cp "$file" "$text.text"
    echo "$name ${version#v}" >>"$text.names"
  done
done <<<"$packages"

line=$(printf -- '-%.0s' {1..80})
for names in "$texts"/*.names; do
  printf '\n%s\n%s\n\n' "$line" "$(uniq "$names" | paste -s -d , - | sed 's/,/, /g')"
  cat "${names%.names}.text"
done
