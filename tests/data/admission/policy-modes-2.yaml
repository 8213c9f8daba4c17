apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: nics
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector: {node-role.kubernetes.io/worker: ""}
  numVfs: 8
  nicSelector: {pfNames: [ens2f0]}
  vdpaType: vhost

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/nics: denied
#   line 6: spec.eSwitchMode: Invalid value: "legacy": must be switchdev with vdpaType vhost
#   warning: spec.nicSelector.pfNames[0]: "ens2f0" exists on 1 of 2 selected nodes; it is missing on worker-1
#   NODE      NIC     PCI ADDRESS   VFS
#   worker-0  ens2f0  0000:3b:00.0  0-7
# 1 checked, 1 denied, 0 skipped
