apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: first
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector: {node-role.kubernetes.io/worker: ""}
  numVfs: 8
  nicSelector: {pfNames: ["ens1f0#0-3"]}
---
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: second
  namespace: sriov-network-operator
spec:
  resourceName: other
  nodeSelector: {node-role.kubernetes.io/worker: ""}
  numVfs: 8
  nicSelector: {rootDevices: ["0000:18:00.0"]}

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/first: ok
#   NODE      NIC     PCI ADDRESS   VFS
#   worker-0  ens1f0  0000:18:00.0  0-3
#   worker-1  ens1f0  0000:18:00.0  0-3
# -: SriovNetworkNodePolicy sriov-network-operator/second: denied
#   line 21: spec.nicSelector.rootDevices[0]: Invalid value: "0000:18:00.0": overlaps policy "first", which uses VFs 0-3 of node worker-0, interface ens1f0; VFs 0-3 of node worker-1, interface ens1f0
#   NODE      NIC     PCI ADDRESS   VFS
#   worker-0  ens1f0  0000:18:00.0  0-7
#   worker-1  ens1f0  0000:18:00.0  0-7
# node states:
#   NODE      NIC     VFS  GROUPS         STATE
#   worker-0  ens1f0  8    fast_nics 0-3  changes
#   worker-1  ens1f0  8    fast_nics 0-3  changes
# 2 checked, 1 denied, 0 skipped
