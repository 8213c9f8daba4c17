apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: nics
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector: {node-role.kubernetes.io/worker: ""}
  numVfs: 8
  nicSelector: {pfNames: ["ens1f0#4-8"]}

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/nics: denied
#   line 10: spec.nicSelector.pfNames[0]: Invalid value: "ens1f0#4-8": the last VF must be at most 7, because numVfs is 8
#   NODE      NIC     PCI ADDRESS   VFS
#   worker-0  ens1f0  0000:18:00.0  4-8
#   worker-1  ens1f0  0000:18:00.0  4-8
# 1 checked, 1 denied, 0 skipped
