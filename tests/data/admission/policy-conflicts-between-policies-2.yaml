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
  nicSelector: {pfNames: ["ens1f0#4-7"]}

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/first: ok
#   NODE      NIC     PCI ADDRESS   VFS
#   worker-0  ens1f0  0000:18:00.0  0-3
#   worker-1  ens1f0  0000:18:00.0  0-3
# -: SriovNetworkNodePolicy sriov-network-operator/second: ok
#   NODE      NIC     PCI ADDRESS   VFS
#   worker-0  ens1f0  0000:18:00.0  4-7
#   worker-1  ens1f0  0000:18:00.0  4-7
# node states:
#   NODE      NIC     VFS  GROUPS                    STATE
#   worker-0  ens1f0  8    other 4-7, fast_nics 0-3  changes
#   worker-1  ens1f0  8    other 4-7, fast_nics 0-3  changes
# 2 checked, 0 denied, 0 skipped
