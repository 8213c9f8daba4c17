apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: nics
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector: {node-role.kubernetes.io/worker: ""}
  numVfs: 8
  nicSelector: {pfNames: [ens1f0]}
  externallyManaged: true

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/nics: ok
#   warning: spec.numVfs: the operator uses the VFs of externally managed PFs as soon as they exist: node worker-0, interface ens1f0 has 0 of 8; node worker-1, interface ens1f0 has 0 of 8
#   warning: 2 nodes may be drained (externally managed: as soon as the VFs exist, now 0 of 8)
#   NODE      NIC     PCI ADDRESS   VFS
#   worker-0  ens1f0  0000:18:00.0  0-7
#   worker-1  ens1f0  0000:18:00.0  0-7
# node states:
#   NODE      NIC  VFS  GROUPS  STATE
#   worker-0  -    -    -       stays
#   worker-1  -    -    -       stays
# 1 checked, 0 denied, 0 skipped
