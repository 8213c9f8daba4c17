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
# 1 checked, 0 denied, 0 skipped
