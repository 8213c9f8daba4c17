# shellcheck shell=bash
# Functions that run the steps of the set-up. A step prints one line to stderr, and its own output goes to a log.

# shellcheck source=tests/tools/linux.sh
source "$(dirname "${BASH_SOURCE[0]}")/linux.sh"

set -o pipefail
export LC_ALL=C
cache=${XDG_CACHE_HOME:-$HOME/.cache}/sriov-operator

# fill_cache DIRECTORY COMMAND...: adds a directory to the cache, completely or not at all.
# The command creates the directory `result`, and keeps its other files in `staging`.
fill_cache() { (stage_and_move "$@"); }

stage_and_move() {
  mkdir -p "$cache" && staging=$(mktemp -d "$cache/.download.XXXXXX") || exit
  trap 'rm -rf "$staging"' EXIT
  result=$staging/${1##*/}
  ("${@:2}") || exit
  # Another caller may have been faster, with the same files.
  error=$(mv "$result" "$cache/" 2>&1) || [[ -d $1 ]] || { echo "$error" >&2; exit 1; }
}

say() { echo "set-up: $*" >&2; }

# run_step LINES ACTION COMMAND...: runs the command. If it fails, prints the last lines of its log and the path.
run_step() {
  local lines=$1 action=$2 log status=0
  shift 2
  mkdir -p "$cache"
  log=$(mktemp "${TMPDIR:-/tmp}/sriov-operator-set-up.XXXXXX")
  say "$action, with the log $log ..."
  ("$@") </dev/null >"$log" 2>&1 || status=$?
  if ((status == 0)); then
    rm "$log"
    return
  fi
  tail -n "$lines" "$log" | sed 's/^/  /' >&2
  say "failed to $action (exit code $status). The whole log is $log"
  return "$status"
}

# step ACTION COMMAND...: runs a step that the set-up needs.
step() { run_step 40 "$@"; }

# attempt ACTION COMMAND...: runs a step that has an alternative, so that its failure needs only a short report.
attempt() { run_step 2 "$@"; }
