# shellcheck shell=bash
# Ends the calling script on another system than Linux. Source this file first, because the bash
# of macOS fails at associative arrays, with a message that does not name the cause.

if [[ $OSTYPE != linux* ]]; then
  echo "this command needs Linux, but the system is $OSTYPE. Run it in a virtual machine with Linux" >&2
  exit 2
fi
