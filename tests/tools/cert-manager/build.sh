#!/usr/bin/env bash
# Builds cert-manager from the Go module that go.mod pins, for `make test-cert-manager`.
#
# Prints the directory with the program `cert-manager` and the folder `crds`. Progress goes to stderr.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/tools/programs.sh
source "$here/../programs.sh"

built=$cache/cert-manager-$(cat "$here"/{go.mod,go.sum,main.go,merge-diff/*/*.go} | sha256sum | cut -c1-12)

# The program comes last, because its presence means that the directory is complete.
copy_crds_and_build() {
  local module=github.com/cert-manager/cert-manager source
  GOWORK=off go -C "$here" mod download "$module" || return
  source=$(GOWORK=off go -C "$here" list -m -f '{{.Dir}}' "$module") || return
  mkdir -p "$built/crds" && install -m 644 "$source"/deploy/crds/*.yaml "$built/crds" || return
  # The tests need few certificates, so optimizations would cost more time than they save.
  GOGC=400 go_build "$here" "$built/cert-manager" . "" "-N -l"
}

build() { step "build cert-manager (2 to 5 min on 2 cores)" copy_crds_and_build; }

missing=(cert-manager)
look_in "$built"
build_missing "$here" "$built" build
print_directory "$built"
