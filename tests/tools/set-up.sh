#!/usr/bin/env bash
# Provides programs, and then compiles. Prints the directory of the control plane, if one of its
# programs is named.
#
#   set-up.sh [PROGRAM...] -- COMMAND...
#
# PROGRAM is helm, or a program of tests/tools/control-plane/build.sh. COMMAND is the call of cargo.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/tools/steps.sh
source "$here/steps.sh"

programs=()
needs_helm=false
while (($# > 0)) && [[ $1 != -- ]]; do
  if [[ $1 == helm ]]; then needs_helm=true; else programs+=("$1"); fi
  shift
done
if (($# < 2)); then
  echo "usage: ${0##*/} [PROGRAM...] -- COMMAND..." >&2
  exit 2
fi
shift

# Each source can fail, even the build with Go. The user must learn that before the compilation.
((${#programs[@]} == 0)) || "$here/control-plane/build.sh" --download "${programs[@]}"
if $needs_helm; then "$here/helm/build.sh" --download >/dev/null; fi

step "compile the Rust code (some minutes the first time)" "$@"
