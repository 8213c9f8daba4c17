apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkPoolConfig
metadata:
  name: workers
  namespace: sriov-network-operator
spec:
  maxUnavailable: 120%

# Output:
# -: SriovNetworkPoolConfig sriov-network-operator/workers: denied
#   line 7: spec.maxUnavailable: Invalid value: "120%": must be a number from 0, or a percentage from 1% to 100%
# 1 checked, 1 denied, 0 skipped
