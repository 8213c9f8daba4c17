apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: nics
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector: {node-role.kubernetes.io/worker: ""}
  numVfs: 8
  nicSelector: {vendor: "0x8086", deviceID: "154c"}

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/nics: denied
#   line 10: spec.nicSelector.vendor: Invalid value: "0x8086": must be in lower case and without 0x: "8086"
#   line 10: spec.nicSelector.deviceID: Invalid value: "154c": the ConfigMap supported-nic-ids does not list this PF; the list contains 1017, 158b, 1592; 154c is the VF of 158b
#   the policy selects no NIC
# 1 checked, 1 denied, 0 skipped
