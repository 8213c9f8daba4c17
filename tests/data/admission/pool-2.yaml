apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkPoolConfig
metadata:
  name: workers
  namespace: sriov-network-operator
spec:
  maxUnavailable: 1
  ovsHardwareOffloadConfig:
    name: offload

# Output:
# -: SriovNetworkPoolConfig sriov-network-operator/workers: denied
#   line 7: spec.maxUnavailable: Forbidden: must not be set together with ovsHardwareOffloadConfig, because its MachineConfigPool selects the nodes
# 1 checked, 1 denied, 0 skipped
