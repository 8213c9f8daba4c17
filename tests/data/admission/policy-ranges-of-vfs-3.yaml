apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: nics
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector: {node-role.kubernetes.io/worker: ""}
  numVfs: 8
  nicSelector: {pfNames: ["ens1f0#0-3", "ens1f0#3-7"]}

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/nics: denied
#   line 10: spec.nicSelector.pfNames[1]: Invalid value: "ens1f0#3-7": VFs 3-7 overlap VFs 0-3 of spec.nicSelector.pfNames[0] ("ens1f0#0-3")
#   NODE      NIC     PCI ADDRESS   VFS
#   worker-0  ens1f0  0000:18:00.0  0-3,3-7
#   worker-1  ens1f0  0000:18:00.0  0-3,3-7
# 1 checked, 1 denied, 0 skipped
