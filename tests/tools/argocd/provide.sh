#!/usr/bin/env bash
# Prints the directory that contains argocd and redis-server of conda-forge, and downloads them the
# first time. Progress goes to stderr.
set -euo pipefail

# shellcheck source=tests/tools/programs.sh
source "$(dirname "${BASH_SOURCE[0]}")/../programs.sh"

version=3.4
directory=$cache/conda-forge-argocd-$version

# Redis needs the libraries of other packages, so the whole environment is kept.
download() { conda_create --prefix "$result" "argocd-cli=$version" redis-server; }

if [[ ! -d $directory ]]; then
  if ! conda_installer >/dev/null; then
    say "failed to download Argo CD: install micromamba or conda"
    exit 2
  fi
  step "download Argo CD $version and Redis from conda-forge" fill_cache "$directory" download
fi
echo "$directory/bin"
