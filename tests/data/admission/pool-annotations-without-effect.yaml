apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkPoolConfig
metadata:
  name: workers
  namespace: sriov-network-operator
  annotations:
    sriovnetwork.openshift.io/rollout-canary-node: "1"
    rollout-window: Sat 22:00-04:00
spec:
  maxUnavailable: 1

# Output:
# -: SriovNetworkPoolConfig sriov-network-operator/workers: ok
#   warning: metadata.annotations[rollout-window]: has no effect; did you mean sriovnetwork.openshift.io/rollout-window?
#   warning: metadata.annotations[sriovnetwork.openshift.io/rollout-canary-node]: has no effect; did you mean sriovnetwork.openshift.io/rollout-canary-nodes?
# 1 checked, 0 denied, 0 skipped
