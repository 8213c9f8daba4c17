apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkPoolConfig
metadata:
  name: workers
  namespace: sriov-network-operator
spec:
  rdmaMode: exclusive
  ovsHardwareOffloadConfig:
    name: offload

# Output:
# -: SriovNetworkPoolConfig sriov-network-operator/workers: ok
#   warning: spec.rdmaMode: "exclusive" has no effect together with ovsHardwareOffloadConfig on OpenShift; set it in another pool that selects the nodes
#   warning: 2 nodes will reboot one at a time (rdmaMode: none -> exclusive, if no other pool selects them)
# node states:
#   NODE      NIC  VFS  GROUPS  STATE
#   worker-0  -    -    -       changes
#   worker-1  -    -    -       changes
# 1 checked, 0 denied, 0 skipped
