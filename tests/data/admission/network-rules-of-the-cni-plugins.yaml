apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetwork
metadata:
  name: fast
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  vlanQoS: 3

# Output:
# -: SriovNetwork sriov-network-operator/fast: denied
#   line 8: spec.vlanQoS: Invalid value: 3: needs a vlan other than 0, because the CNI plugin rejects it without one
# 1 checked, 1 denied, 0 skipped
