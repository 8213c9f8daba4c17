apiVersion: v1
kind: Node
metadata:
  name: new
  labels:
    fresh: "true"
---
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodeState
metadata:
  name: new
  namespace: sriov-network-operator
---
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: nics
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector: {fresh: "true"}
  numVfs: 8
  nicSelector: {pfNames: [ens1f0]}

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/nics: ok
#   warning: the policy was not checked for nodes that have not reported their NICs yet: new
#   the policy selects no NIC
# 1 checked, 0 denied, 2 skipped
