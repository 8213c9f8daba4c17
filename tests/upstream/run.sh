#!/usr/bin/env bash
# Compares this project with the upstream operator. Needs git, and Python with venv.
#
#   run.sh [CHECKOUT]    Without a checkout, clones the newest release.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
repository=${GIT_HOST:-https://github.com}/k8snetworkplumbingwg/sriov-network-operator
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

checkout=${1:-}
if [[ -z $checkout ]]; then
  checkout=$scratch/upstream
  tag=$(git ls-remote --tags --refs --sort=version:refname "$repository" |
    sed -n 's|.*refs/tags/\(v[0-9.]*\)$|\1|p' | tail -n 1)
  echo "The newest release is $tag."
  git -c advice.detachedHead=false clone --quiet --depth 1 --branch "$tag" "$repository" "$checkout"
fi
python3 -m venv "$scratch/python"
"$scratch/python/bin/pip" install --quiet --disable-pip-version-check -r "$here/requirements.txt"
"$scratch/python/bin/python" -B "$here/compare.py" "$checkout"
