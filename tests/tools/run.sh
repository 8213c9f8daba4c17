#!/usr/bin/env bash
# Runs tiers of tests, and prints the time of each step and the total. A step that fails does not
# stop the others.
#
#   run.sh [all]   runs all tests.
#   run.sh core    runs the quick unit and offline tests, and the cluster tests of core.txt.
#   run.sh rest    runs the tests that core leaves out. Further arguments name their tiers.
#
# A slow unit or offline test is ignored, so that only all and rest run it.
#
# A test that needs root is ignored, and its name ends with _as_root. Only all and rest run it, and
# only for root. Otherwise, the script names it.
#
# TIER and SUBJECT select from all tests, whatever the argument is.
#
#   TIER      the tiers, separated by spaces: unit, offline, cluster and timed.
#   SUBJECT   runs only the tests whose names contain this text, such as drain.
#   THREADS   the number of cluster tests that run side by side. The default is two for each core, and at most 8.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=tests/tools/linux.sh
source tests/tools/linux.sh
# shellcheck source=tests/tools/log.sh
source tests/tools/log.sh

# The unit tests run commands in their own process, where these variables would be settings.
unset KUBECONFIG NAMESPACE

cargo=${CARGO:-cargo}
subject=${SUBJECT:-}
part=${1:-all}
times=()
failed=()
results=$(mktemp)
trap 'rm -f "$results"' EXIT
# The names of passing tests contain words such as "denied", so only a subject lists them.
format=terse
[[ -z $subject ]] || format=pretty

step() {
  local name=$1 started=$SECONDS
  shift
  "$@" || failed+=("$name")
  times+=("$(printf '%-14s %4d s' "$name" $((SECONDS - started)))")
}

# Runs a test harness, and keeps its output for the total.
counted() { "$@" --format "$format" | keep_in "$results"; }

# suite THREADS ARGUMENT...: runs the tests of the suite that the arguments select.
suite() {
  counted "$cargo" test --test suite -- --test-threads "$@"
}

# Runs the tests of a tier of the suite. The harness joins several filters with "or", so the other tiers are skipped instead.
suite_tier() {
  local tier=$1 threads=$2 other skipped=()
  shift 2
  for other in offline cluster timed; do
    [[ $other == "$tier" ]] || skipped+=(--skip "$other::")
  done
  suite "$threads" "${skipped[@]}" "$subject" "$@"
}

# The search for new seeds belongs to `make simulate`.
unit_tier() {
  counted "$cargo" test --lib -- "$subject" --skip simulation::new_seeds "${slow[@]}"
}

cluster_tier() {
  # With this variable, each control plane uses only one core.
  local -x SIDE_BY_SIDE=1
  case $part in
    all) suite_tier cluster "$cluster_threads" ;;
    core) suite "$cluster_threads" --exact "${core_tests[@]}" ;;
    rest) suite "$cluster_threads" --exact "${other_cluster_tests[@]}" ;;
  esac
}

list_suite() {
  "$cargo" test --quiet --test suite -- --list "$@" | sed -n 's/: test$//p' | sort
}

# Sets core_tests, other_cluster_tests and timed_tests. The harness accepts a name that matches no
# test, so without the check, a renamed test would leave the core unnoticed.
split_suite() {
  local listed ignored runnable cluster core unknown name
  # In uutils 0.8, sort follows the locale, but comm compares bytes.
  local -x LC_ALL=C
  listed=$(list_suite)
  ignored=$(list_suite --ignored)
  runnable=$(comm -23 <(echo "$listed") <(echo "$ignored"))
  cluster=$(grep '^cluster::' <<<"$runnable")
  core=$(awk 'NF > 0 && !/^#/ { print $1 }' tests/tools/core.txt | sort -u)
  if [[ -z $core ]]; then
    echo "tests/tools/core.txt names no test" >&2
    exit 2
  fi
  unknown=$(comm -13 <(echo "$cluster") <(echo "$core"))
  if [[ -n $unknown ]]; then
    while read -r name; do
      echo "tests/tools/core.txt names $name, but this cluster test does not exist or is ignored" >&2
    done <<<"$unknown"
    exit 2
  fi
  mapfile -t core_tests <<<"$core"
  mapfile -t other_cluster_tests < <(comm -23 <(echo "$cluster") <(echo "$core"))
  mapfile -t timed_tests < <(grep '^timed::' <<<"$runnable")
}

# Runs the selected tests that need root, or names them.
root_tests() {
  local name names=()
  for name in $(list_suite --ignored _as_root); do
    if [[ $name == *"$subject"* && ${tiers[*]} == *"${name%%::*}"* ]]; then
      names+=("$name")
    fi
  done
  ((${#names[@]} > 0)) || return 0
  if [[ $part != core ]] && ((EUID == 0)); then
    step root suite 1 --ignored --exact "${names[@]}"
  else
    printf 'left out, because it needs root: %s\n' "${names[@]}"
  fi
}

set_up() {
  local programs=() targets=()
  # The unit tests compile the library once, and all other targets a second time.
  [[ ${tiers[*]} != *unit* ]] || targets+=(--lib)
  [[ ${tiers[*]} != *offline* ]] || targets+=(--test fuzz)
  [[ ${tiers[*]} == unit ]] || targets+=(--test suite)
  case ${tiers[*]} in
    *cluster* | *timed*) programs=(etcd kube-apiserver kube-controller-manager kubectl helm) ;;
    *offline*) programs=(kubectl helm) ;;
  esac
  CONTROL_PLANE_ASSETS=$(tests/tools/set-up.sh "${programs[@]}" -- "$cargo" test --no-run "${targets[@]}") &&
    export CONTROL_PLANE_ASSETS
}

if [[ -n ${TIER:-} || -n $subject ]]; then
  part=all
fi
read -ra tiers <<<"${TIER:-unit offline cluster timed}"
case $part in
  all) slow=(--include-ignored) ;;
  core) slow=() tiers=(unit offline cluster) ;;
  rest)
    slow=(--ignored)
    (($# < 2)) || tiers=("${@:2}")
    ;;
  *)
    echo "the argument is $part, but must be all, core or rest" >&2
    exit 2
    ;;
esac
for tier in "${tiers[@]}"; do
  if [[ ! $tier =~ ^(unit|offline|cluster|timed)$ ]]; then
    echo "TIER is $tier, but must be unit, offline, cluster or timed" >&2
    exit 2
  fi
done
cluster_threads=$(tests/tools/threads.sh)

step set-up set_up
((${#failed[@]} == 0)) || exit 1
if [[ $part != all ]]; then
  split_suite
fi
for tier in "${tiers[@]}"; do
  case $tier in
    unit) step unit unit_tier ;;
    offline)
      step fuzz counted "$cargo" test --test fuzz -- "$subject" "${slow[@]}"
      step offline suite_tier offline "$(nproc)" --skip _as_root "${slow[@]}"
      ;;
    cluster) step cluster cluster_tier ;;
    timed) step timed suite_tier timed 1 ;;
  esac
done
[[ ${tiers[*]} == unit ]] || root_tests
if ! grep -qE '^test result: .* [1-9][0-9]* (passed|failed);' "$results"; then
  failed+=("no test has run with SUBJECT=$subject in the tiers ${tiers[*]}")
fi
printf 'time of %s\n' "${times[@]}"
if [[ $part == core ]]; then
  echo "left to make test-all: the slow unit and offline tests, ${#other_cluster_tests[@]} cluster tests and ${#timed_tests[@]} timed tests"
fi
for name in "${failed[@]}"; do echo "failed: $name"; done
awk '/^test result: / { passed += $4; failed += $6 } END { printf "%d passed, %d failed\n", passed, failed }' "$results"
((${#failed[@]} == 0))
