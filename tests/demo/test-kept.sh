#!/usr/bin/env bash
# Tests `make demo KEEP=1`: runs the commands that it prints, and then changes the policies.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
work=$(mktemp -d)
cd "$work"
ln -s "$root/tests" tests
: >log
make -C "$root" demo KEEP=1 >log 2>&1 &
demo=$!
trap '{ kill "$demo" && wait "$demo"; } 2>/dev/null || true; rm -rf "$work"' EXIT

fail() {
  echo "kept demo: $1" >&2
  tail -n 30 log >&2
  exit 1
}

# expect VFS OFFERS: waits for the rollout. Compares the VFs of both NICs of worker-0, and its
# offers of the resources fast_nics, fast and other.
expect() {
  local vfs offers offered='{.status.allocatable.openshift\.io'
  kubectl sriov rollout status --timeout=2m
  vfs=$(own get sriovnetworknodestate worker-0 -o 'jsonpath={.status.interfaces[*].numVfs}')
  offers=$(kubectl get node worker-0 -o "jsonpath=$offered/fast_nics},$offered/fast},$offered/other}")
  [[ $vfs == "$1" && $offers == "$2" ]] || fail "worker-0 has $vfs VFs, and offers $offers"
}

own() { kubectl -n sriov-network-operator "$@"; }
change() { own patch sriovnetworknodepolicy "$1" --type merge --patch "{\"spec\": {$2}}"; }

until grep -qx '  kubectl sriov rollout status' log; do
  kill -0 "$demo" 2>/dev/null || fail "the demo has ended"
  sleep 1
done
eval "$(grep '^  export ' log)"
mapfile -t hints < <(grep '^  kubectl ' log)
for hint in "${hints[@]}"; do
  if timeout 120 bash -c "$hint"; then
    [[ $hint != *impossible* ]] || fail "an invalid policy is allowed"
  else
    [[ $hint == *impossible* ]] || fail "failed to run$hint"
  fi
done
expect "8 4" 8,4,
kubectl sriov status --wait

change fast '"numVfs": 12, "resourceName": "other", "nicSelector": {"pfNames": ["ens2f0#2-7"]}'
change fast-nics '"mtu": 9000, "deviceType": "vfio-pci"'
expect "8 12" 8,0,6
kubectl delete -f fast.yaml
change fast-nics '"numVfs": 16'
expect "16 0" 16,0,0

# make passes the signal on, and then ends by it.
kill "$demo"
wait "$demo" || true
grep "All steps succeeded" log || fail "the last steps have failed"
