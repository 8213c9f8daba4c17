apiVersion: sriovnetwork.openshift.io/v1
kind: SriovOperatorConfig
metadata:
  name: mine
  namespace: sriov-network-operator
spec:
  enableInjector: true
  enableOperatorWebhook: true

# Output:
# -: SriovOperatorConfig sriov-network-operator/mine: denied
#   line 4: metadata.name: Invalid value: "mine": the operator reads only the SriovOperatorConfig "default" in namespace "sriov-network-operator"
# 1 checked, 1 denied, 0 skipped
