#!/usr/bin/env bash
# Names the missing tools that the build needs, and how to get them.
set -euo pipefail
# shellcheck source=tests/tools/programs.sh
source "$(dirname "${BASH_SOURCE[0]}")/programs.sh"

declare -A how=(
  [git]="from the distribution: apt install git, dnf install git"
  [cc]="with a C compiler: apt install build-essential, dnf install gcc"
  [flock]="from the distribution: apt install util-linux, dnf install util-linux"
  [cargo]="with Rust: https://rustup.rs"
  [go]="with Go 1.21 or newer: https://go.dev/dl/ (or on x86-64, install micromamba, so that the demo and the tests download the control plane and Helm)"
)
status=0
for tool in git cc flock cargo go; do
  if ! command -v "$tool" >/dev/null || { [[ $tool == go ]] && ! has_go; }; then
    [[ $tool == go && -n ${KUBEBUILDER_ASSETS:-}$(command -v micromamba conda) ]] && continue
    echo "missing: $tool. Get it ${how[$tool]}" >&2
    status=1
  fi
done
exit "$status"
