#!/usr/bin/env bash
# Runs tiers of tests, and prints the time of each step. A step that fails does not stop the others.
#
#   TIER      the tiers, separated by spaces: unit, offline, cluster and timed. The default is all of them.
#   SUBJECT   runs only the tests whose names contain this text, such as drain.
#   THREADS   the number of cluster tests that run side by side. The default is two for each core, and at most 8.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# shellcheck source=tests/linux.sh
source tests/linux.sh

cargo=${CARGO:-cargo}
subject=${SUBJECT:-}
read -ra tiers <<<"${TIER:-unit offline cluster timed}"
times=()
status=0

step() {
  local name=$1 started=$SECONDS
  shift
  "$@" || status=1
  times+=("$(printf '%-14s %4d s' "$name" $((SECONDS - started)))")
}

# Runs the tests of a tier of the suite. The harness joins several filters with "or", so the other tiers are skipped instead.
suite() {
  local tier=$1 threads=$2 other skipped=()
  for other in offline cluster timed; do
    [[ $other == "$tier" ]] || skipped+=(--skip "$other::")
  done
  tests/on-loopback.sh "$cargo" test --test suite -- --test-threads "$threads" "${skipped[@]}" "$subject"
}

set_up() {
  local programs=()
  case ${tiers[*]} in
    *cluster* | *timed*) programs=(etcd kube-apiserver kube-controller-manager kubectl helm) ;;
    *offline*) programs=(kubectl helm) ;;
  esac
  CONTROL_PLANE_ASSETS=$(tests/set-up.sh "${programs[@]}" -- "$cargo" test --no-run --lib --test fuzz --test suite) &&
    export CONTROL_PLANE_ASSETS
}

for tier in "${tiers[@]}"; do
  if [[ ! $tier =~ ^(unit|offline|cluster|timed)$ ]]; then
    echo "TIER is $tier, but must be unit, offline, cluster or timed" >&2
    exit 2
  fi
done
cluster_threads=$(tests/threads.sh)

step set-up set_up
((status == 0)) || exit 1
for tier in "${tiers[@]}"; do
  case $tier in
    unit) step unit "$cargo" test --no-fail-fast --lib --test fuzz -- "$subject" ;;
    offline) step offline suite offline "$(nproc)" ;;
    cluster) step cluster suite cluster "$cluster_threads" ;;
    timed) step timed suite timed 1 ;;
  esac
done
printf 'time of %s\n' "${times[@]}"
exit "$status"
