#!/usr/bin/env bash
# Prints the number of cluster tests that run side by side: THREADS, or two for each core, and at most 8.
# A test mostly waits, but with more control planes for each core, the API servers miss their time limits.
set -euo pipefail
export LC_ALL=C

threads=${THREADS:-$(($(nproc) < 4 ? 2 * $(nproc) : 8))}
if [[ ! $threads =~ ^0*[1-9][0-9]*$ ]]; then
  echo "THREADS is $threads, but must be a number from 1" >&2
  exit 2
fi
echo "$threads"
