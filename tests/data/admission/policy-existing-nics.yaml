apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: nics
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector: {node-role.kubernetes.io/worker: ""}
  numVfs: 8
  nicSelector: {pfNames: [ens1f1]}

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/nics: denied
#   line 10: spec.nicSelector.pfNames[0]: Invalid value: "ens1f1": no selected node has this NIC; node worker-0 has ens1f0, ens2f0
#   the policy selects no NIC
# 1 checked, 1 denied, 0 skipped
