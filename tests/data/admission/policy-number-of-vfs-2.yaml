apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: nics
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector: {node-role.kubernetes.io/worker: ""}
  numVfs: 100
  nicSelector: {pfNames: [ens1f0]}

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/nics: denied
#   line 9: spec.numVfs: Invalid value: 100: node worker-0, interface ens1f0 supports 64 VFs
#   NODE      NIC     PCI ADDRESS   VFS
#   worker-0  ens1f0  0000:18:00.0  0-99
#   worker-1  ens1f0  0000:18:00.0  0-99
# 1 checked, 1 denied, 0 skipped
