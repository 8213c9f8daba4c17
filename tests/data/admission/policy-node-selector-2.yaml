apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: nics
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector: {node-role.kubernetes.io/workers: ""}
  numVfs: 8
  nicSelector: {pfNames: [ens1f0]}

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/nics: denied
#   line 8: spec.nodeSelector: Invalid value: {"node-role.kubernetes.io/workers":""}: no node has the label "node-role.kubernetes.io/workers"; if the nodes join later, set the annotation sriovnetwork.openshift.io/wait-for-nodes: "true"
#   the policy selects no NIC
# 1 checked, 1 denied, 0 skipped
