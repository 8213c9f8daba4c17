apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: nics
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector: {node-role.kubernetes.io/worker: ""}
  numVfs: 8
  nicSelector: {vendor: "14e4"}

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/nics: denied
#   line 10: spec.nicSelector.vendor: Invalid value: "14e4": the ConfigMap supported-nic-ids does not list this vendor; the list contains 15b3, 8086
#   the policy selects no NIC
# 1 checked, 1 denied, 0 skipped
