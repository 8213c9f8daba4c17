# shellcheck shell=bash
# Replaces `tee -a`, which ends after its first short read in uutils 0.8.

# keep_in FILE: prints the standard input as it arrives, and appends it to the file.
keep_in() {
  local first rest LC_ALL=C
  while IFS= read -r -N 1 first; do
    rest=
    # The test harness shows its progress as dots and letters without a line break.
    if [[ $first != [.i$'\n'] ]] && IFS= read -r rest; then rest+=$'\n'; fi
    printf '%s' "$first$rest"
    printf '%s' "$first$rest" >&3
  done 3>>"$1"
}
