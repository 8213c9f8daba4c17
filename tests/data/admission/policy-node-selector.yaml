apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: nics
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector: {role/of/node: worker}
  numVfs: 8
  nicSelector: {pfNames: [ens1f0]}

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/nics: denied
#   line 8: spec.nodeSelector[role/of/node]: Invalid value: "role/of/node": a label key must have at most one '/'
#   the policy selects no NIC
# 1 checked, 1 denied, 0 skipped
