apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: nics
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector: {node-role.kubernetes.io/worker: ""}
  numVfs: 8
  nicSelector: {pfNames: ["ens1f0#5-2"]}

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/nics: denied
#   line 10: spec.nicSelector.pfNames[0]: Invalid value: "ens1f0#5-2": has a range whose last VF 2 is before its first 5
# 1 checked, 1 denied, 0 skipped
