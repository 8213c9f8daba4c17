apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: nics
  namespace: sriov-network-operator
spec:
  resourceName: fast.nics
  nodeSelector: {node-role.kubernetes.io/worker: ""}
  numVfs: 8
  nicSelector: {pfNames: [ens1f0]}

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/nics: denied
#   line 7: spec.resourceName: Invalid value: "fast.nics": must consist of letters, digits, '-' and '_', and begin and end with a letter or digit
#   NODE      NIC     PCI ADDRESS   VFS
#   worker-0  ens1f0  0000:18:00.0  0-7
#   worker-1  ens1f0  0000:18:00.0  0-7
# 1 checked, 1 denied, 0 skipped
