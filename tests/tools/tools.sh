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
)
status=0
for tool in git cc flock cargo; do
  if ! command -v "$tool" >/dev/null; then
    echo "missing: $tool. Get it ${how[$tool]}" >&2
    status=1
  fi
done
if [[ -z ${KUBEBUILDER_ASSETS:-} ]] && ! has_curl && ! conda_installer >/dev/null && ! has_go; then
  echo "missing: go or curl. Get curl from the distribution: apt install curl, dnf install curl" \
    "(or Go 1.21 or newer, which builds the control plane and Helm: https://go.dev/dl/)" >&2
  status=1
fi
exit "$status"
