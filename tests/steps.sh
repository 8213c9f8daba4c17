# shellcheck shell=bash
# Functions that run the steps of the set-up. A step prints one line to stderr, and its own output goes to a log.

# shellcheck source=tests/linux.sh
source "$(dirname "${BASH_SOURCE[0]}")/linux.sh"

cache=${XDG_CACHE_HOME:-$HOME/.cache}/sriov-operator

has_terminal() { [[ -t 2 && ${TERM:-dumb} != dumb ]]; }
erase_progress() { if has_terminal; then printf '\r\033[K' >&2; fi; }

say() {
  erase_progress
  echo "set-up: $*" >&2
}

# Shows the time of a step and the last line of its log, until the script ends.
show_progress() {
  local log=$1 started=$SECONDS columns line
  # Steps run side by side, and a terminal has room for the progress of one.
  exec 8>"$cache/.progress-$(tty <&2 | tr -dc 0-9)"
  flock 8
  while sleep 1 8>&- && kill -0 $$ 2>/dev/null; do
    columns=$(stty size <&2 | cut -d' ' -f2)
    line="  $((SECONDS - started)) s: $(tail -n 1 "$log" | tr -dc '[:print:]' | sed 's/^ *//')"
    printf '\r\033[K%s' "${line:0:(columns > 0 ? columns : 80) - 1}"
  done
}

# run_step LINES ACTION COMMAND...: runs the command. If it fails, prints the last lines of its log and the path.
run_step() {
  local lines=$1 action=$2 log progress status=0
  shift 2
  say "$action ..."
  mkdir -p "$cache"
  log=$(mktemp "${TMPDIR:-/tmp}/sriov-operator-set-up.XXXXXX")
  if has_terminal; then
    show_progress "$log" >&2 9>&- &
    progress=$!
  fi
  "$@" </dev/null >"$log" 2>&1 || status=$?
  if [[ -n ${progress:-} ]]; then
    kill "$progress" 2>/dev/null || true
    wait "$progress" 2>/dev/null || true
    erase_progress
  fi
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
