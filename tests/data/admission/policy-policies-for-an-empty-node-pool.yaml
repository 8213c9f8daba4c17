apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: gpu-nics
  namespace: sriov-network-operator
  annotations:
    sriovnetwork.openshift.io/wait-for-nodes: "true"
spec:
  resourceName: gpu_nics
  nodeSelector: {pool: gpu}
  numVfs: 8
  nicSelector: {pfNames: [ens1f0]}

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/gpu-nics: ok
#   warning: spec.nodeSelector: the policy waits for nodes, so its NICs were not checked: no node has the label "pool"
#   the policy selects no NIC
# 1 checked, 0 denied, 0 skipped
