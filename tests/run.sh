#!/usr/bin/env bash
# Runs tiers of tests, and prints the time of each step. A step that fails does not stop the others.
#
#   TIER      the tiers, separated by spaces: unit, offline, cluster and timed. The default is all of them.
#   SUBJECT   runs only the tests whose names contain this text, such as drain.
#   THREADS   the number of cluster tests that run side by side. They mostly wait, so the default is 8, even on 2 cores.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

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
  CONTROL_PLANE_ASSETS=$(tests/control-plane/build.sh) && export CONTROL_PLANE_ASSETS && tests/helm/build.sh >/dev/null
}

for tier in "${tiers[@]}"; do
  if [[ ! $tier =~ ^(unit|offline|cluster|timed)$ ]]; then
    echo "TIER is $tier, but must be unit, offline, cluster or timed" >&2
    exit 2
  fi
done

[[ ${tiers[*]} == unit ]] || step set-up set_up
((status == 0)) && step build "$cargo" test --no-run --lib --test fuzz --test suite
((status == 0)) || exit 1
for tier in "${tiers[@]}"; do
  case $tier in
    unit) step unit "$cargo" test --no-fail-fast --lib --test fuzz -- "$subject" ;;
    offline) step offline suite offline "$(getconf _NPROCESSORS_ONLN)" ;;
    cluster) step cluster suite cluster "${THREADS:-8}" ;;
    timed) step timed suite timed 1 ;;
  esac
done
printf 'time of %s\n' "${times[@]}"
exit "$status"
