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

has_terminal() { [[ -t 2 && ${TERM:-dumb} != dumb ]]; }
erase_progress() { if has_terminal; then printf '\r\033[K' >&2; fi; }

say() {
  erase_progress
  echo "set-up: $*" >&2
}

# last_line LOG: prints the last line with text. A progress bar ends with a carriage return, and
# that of cargo is reduced to its count and its crates.
last_line() {
  tail -c 4096 "$1" | tr '\r' '\n' | sed $'s/\033\\[[0-9;]*[A-Za-z]//g' | tr -dc '[:print:]\n' |
    awk 'NF > 0 { sub(/\[[=> ]*\]/, ""); $1 = $1; last = $0 } END { print last }'
}

# show_progress ACTION LOG: shows the time of a step and the last line of its log, until the input
# ends. A terminal gets this each second, in place. Any other output gets one line a minute.
show_progress() {
  local action=$1 log=$2 started=$SECONDS interval=60 columns line
  if has_terminal; then interval=1; fi
  # A status above 128 means that the time is over.
  while read -rt "$interval" || (($? > 128)); do
    line="  $((SECONDS - started)) s: $(last_line "$log")"
    if ! has_terminal; then
      say "${action% (*}:${line:1:100}"
    else
      columns=$(stty size <&2 | cut -d' ' -f2)
      printf '\r\033[K%s' "${line:0:(columns > 0 ? columns : 80) - 1}"
    fi
  done
  erase_progress
}

# run_step LINES ACTION COMMAND...: runs the command. If it fails, prints the last lines of its log and the path.
run_step() {
  local lines=$1 action=$2 log text status=0
  shift 2
  say "$action ..."
  mkdir -p "$cache"
  log=$(mktemp "${TMPDIR:-/tmp}/sriov-operator-set-up.XXXXXX")
  # The shell on the left keeps the pipe open until the command ends.
  { "$@" </dev/null >"$log" 2>&1 || exit; } | show_progress "$action" "$log" >&2 9>&- || status=$?
  if ((status == 0)); then
    rm "$log"
    return
  fi
  # The text before a carriage return is a progress bar, which would hide the error.
  text=$(sed $'s/\r$//; s/.*\r//; s/\033\\[K//g' "$log")
  printf '%s' "${text:+$text$'\n'}" >"$log"
  tail -n "$lines" "$log" | sed 's/^/  /' >&2
  say "failed to $action (exit code $status). The whole log is $log"
  return "$status"
}

# step ACTION COMMAND...: runs a step that the set-up needs.
step() { run_step 40 "$@"; }

# attempt ACTION COMMAND...: runs a step that has an alternative, so that its failure needs only a short report.
attempt() { run_step 2 "$@"; }
