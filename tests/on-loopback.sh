#!/usr/bin/env bash
# Runs a command that listens on port 443 of loopback addresses, where the API server calls webhooks. If this is not allowed or the port
# is in use, the command runs in its own network namespace.
set -euo pipefail
# shellcheck source=tests/linux.sh
source "$(dirname "${BASH_SOURCE[0]}")/linux.sh"

# Returns if this process may listen on port 443. CAP_NET_BIND_SERVICE is bit 10.
may_bind() {
  local capabilities
  capabilities=$(awk '$1 == "CapEff:" { print $2 }' /proc/self/status)
  (((0x$capabilities >> 10) & 1)) || (($(cat /proc/sys/net/ipv4/ip_unprivileged_port_start) <= 443))
}

# Returns if a server of this machine listens on port 443 (01BB) of all addresses.
taken() {
  cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk '$2 ~ /^0+:01BB$/ && $4 == "0A" { found = 1 } END { exit !found }'
}

if may_bind && ! taken; then
  exec "$@"
fi

loopback_up='{ ip link set lo up || ifconfig lo up; } 2>/dev/null'
if unshare -Urn sh -c "$loopback_up" 2>/dev/null; then
  echo "port 443 cannot be used here, so the command runs in its own network namespace" >&2
  # The demo then tells the user how to enter the namespace.
  export OWN_NETWORK_NAMESPACE=1
  exec unshare -Urn sh -c "$loopback_up && exec \"\$@\"" sh "$@"
fi

cat >&2 <<'EOF'
The API server calls webhooks at port 443, and you cannot use this port. Stop the server that uses it, if there is one. Otherwise, run:

  sudo sysctl net.ipv4.ip_unprivileged_port_start=443
EOF
exit 2
