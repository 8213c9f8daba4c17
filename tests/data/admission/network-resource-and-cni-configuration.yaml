apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetwork
metadata:
  name: fast
spec:
  resourceName: fast_nics
  ipam: '{"type": "host-local",}'

# Output:
# -: SriovNetwork sriov-network-operator/fast: denied
#   line 7: spec.ipam: Invalid value: "{\"type\": \"host-local\",}": line 1, column 23: trailing comma
# 1 checked, 1 denied, 0 skipped
