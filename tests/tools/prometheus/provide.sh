#!/usr/bin/env bash
# Prints the path of promtool or prometheus. Progress goes to stderr.
#
#   provide.sh PROGRAM
#
# The program comes from PATH, or from the packages of Debian or Ubuntu, because the package of
# conda-forge lacks promtool. The script only unpacks them into the cache, so it does not need root.
set -euo pipefail

# shellcheck source=tests/tools/steps.sh
source "$(dirname "${BASH_SOURCE[0]}")/../steps.sh"

program=${1:-}
directory=$cache/apt-prometheus

download() (
  cd "$staging" || exit
  mkdir -p lists/partial cache
  # The package lists of the machine can be missing or old, and only root can update them.
  options=(-o "Dir::State::Lists=$staging/lists" -o "Dir::Cache=$staging/cache" -o Acquire::Retries=3)
  # A failure can concern an unrelated repository, so only the download decides.
  apt-get "${options[@]}" -o Acquire::Languages=none update || true
  for package in prometheus promtool; do
    # In Debian 12, the first package has both programs.
    [[ ! -x files/usr/bin/$package ]] || continue
    apt-get "${options[@]}" download "$package" || exit
    dpkg-deb --extract "$package"_*.deb files || exit
  done
  files/usr/bin/promtool --version || exit
  mv files/usr/bin "$result"
)

if [[ $program != promtool && $program != prometheus ]]; then
  say "the argument is $program, but must be promtool or prometheus"
  exit 2
fi
if command -v "$program"; then
  exit
fi
if [[ ! -d $directory ]]; then
  if ! command -v apt-get >/dev/null; then
    say "failed to find $program: install Prometheus (https://prometheus.io/download/), and add it to PATH"
    exit 2
  fi
  step "download Prometheus with apt-get" fill_cache "$directory" download
fi
echo "$directory/$program"
