apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: nics
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector: {kubernetes.io/hostname: worker-1}
  numVfs: 8
  nicSelector: {pfNames: [ens1f0]}
  eSwitchMode: switchdev
  bridge: {ovs: {}}

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/nics: ok
#   warning: spec.bridge: has no effect without the feature gate manageSoftwareBridges in the SriovOperatorConfig
#   warning: 1 node may reboot (first switchdev, if the node has Open vSwitch without hardware offload)
#   NODE      NIC     PCI ADDRESS   VFS
#   worker-1  ens1f0  0000:18:00.0  0-7
# node states:
#   NODE      NIC     VFS  GROUPS         STATE
#   worker-1  ens1f0  8    fast_nics 0-7  changes
# 1 checked, 0 denied, 0 skipped
