#!/usr/bin/env bash
# Tests `make demo KEEP=1`: runs the commands that it prints, changes the policies, and tries the
# examples of the README and of the folder examples.
set -euo pipefail
export LC_ALL=C
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
work=$(mktemp -d)
cd "$work"
ln -s "$root/tests" tests
ln -s "$root/examples" examples
: >log
# The hints name files in this directory, so they need their quotes.
mkdir "the user's files"
TMPDIR="$work/the user's files" make -C "$root" demo KEEP=1 >log 2>&1 &
demo=$!
trap '{ kill "$demo" && wait "$demo"; } 2>/dev/null || true; rm -rf "$work"' EXIT

fail() {
  echo "kept demo: $1" >&2
  tail -n 30 log >&2
  exit 1
}

# expect VFS OFFERS: waits for the rollout. Compares the VFs of ens1f0 and ens2f0 of worker-0, and
# its offers of the resources fast_nics, fast and other.
expect() {
  local vfs offers offered='{.status.allocatable.openshift\.io'
  kubectl sriov rollout status --timeout=2m
  vfs=$(own get sriovnetworknodestate worker-0 -o 'jsonpath={.status.interfaces[?(@.name!="ens1f1")].numVfs}')
  offers=$(kubectl get node worker-0 -o "jsonpath=$offered/fast_nics},$offered/fast},$offered/other}")
  [[ $vfs == "$1" && $offers == "$2" ]] || fail "worker-0 has $vfs VFs, and offers $offers"
}

own() { kubectl -n sriov-network-operator "$@"; }
change() { own patch sriovnetworknodepolicy "$1" --type merge --patch "{\"spec\": {$2}}"; }

# Prints the YAML block of the README that has this kind.
readme() {
  awk -v kind="kind: $1" '/^```/ { if (found) { printf "%s", block; exit } block = ""; next }
    { block = block $0 "\n" } $0 == kind { found = 1 }' "$root/README.md"
}

# denies TEXT COMMAND...: fails unless the command fails with this text.
denies() {
  local text=$1
  shift
  if "$@" >answer 2>&1; then fail "an invalid policy is allowed"; fi
  grep -F "$text" answer || fail "the denial is: $(cat answer)"
}

change_policies() {
  expect "8 4" 8,4,
  kubectl sriov status --wait
  change fast '"numVfs": 12, "resourceName": "other", "nicSelector": {"pfNames": ["ens2f0#2-7"]}'
  change fast-nics '"mtu": 9000, "deviceType": "vfio-pci"'
  expect "8 12" 8,0,6
  kubectl delete -f fast.yaml
  change fast-nics '"numVfs": 16'
  expect "16 0" 16,0,0
}

last_hint='  kubectl delete -f examples/vlan.yaml'
until grep -qxF "$last_hint" log; do
  kill -0 "$demo" 2>/dev/null || fail "the demo has ended"
  sleep 1
done
if grep -E 'no preferred addresses|^ {13}(warning|Advice)| \?( |$)' log; then fail "a screen shows a gap of the stand-ins"; fi

# Each hint becomes one line.
awk '/^  cd / { found = 1 } found && !/^ *(#|$)/ { if (sub(/\\$/, "")) printf "%s", $0; else print }' log >hints
while read -r hint <&3; do
  echo "\$ $hint"
  # The next hint deletes the policies that these changes need.
  [[ $hint != *" delete "*--all ]] || change_policies
  case $hint in
  # The test stays in its own directory, because a hint writes a file.
  cd\ *) (eval "$hint" && [[ . -ef $root ]]) ;;
  *impossible*) denies spec.numVfs eval "$hint" ;;
  curl\ *) eval "$hint --max-time 60" | grep '"allowed":false.*supports 64 VFs' ;;
  *"rollout status" | *" delete "*) eval "$hint --timeout=2m" ;;
  *) eval "$hint" ;;
  esac || fail "failed to run $hint"
done 3<hints
own get daemonset sriov-network-metrics-exporter

readme SriovOperatorConfig | kubectl apply -f -
kubectl apply -f examples/config.yaml
readme SriovNetworkNodePolicy >readme.yaml
denies "supports 64 VFs" kubectl apply -f readme.yaml
sed 's/numVfs: 100/numVfs: 4/' readme.yaml | kubectl apply -f -
expect "4 0" 0,4,0
sed 's/numVfs: 100/numVfs: 16/' readme.yaml | kubectl sriov plan -f - | grep -F 'numVfs: 4 -> 16'
kubectl delete -f readme.yaml

for example in bonding dpdk kubevirt rdma switchdev; do
  kubectl apply -f "examples/$example.yaml"
  kubectl sriov rollout status --timeout=2m
  offered=$(kubectl get node worker-0 -o "jsonpath={.status.allocatable.openshift\.io/${example/bonding/bond_b}}")
  [[ $offered == 4 ]] || fail "worker-0 offers $offered VFs of $example"
  kubectl sriov status --wait
  kubectl delete -f "examples/$example.yaml"
done

# make passes the signal on, and then ends by it.
kill "$demo"
wait "$demo" || true
grep "All steps succeeded" log || fail "the last steps have failed"
