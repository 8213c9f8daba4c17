apiVersion: sriovnetwork.openshift.io/v1
kind: SriovOperatorConfig
metadata:
  name: default
  namespace: sriov-network-operator
spec:
  disableDrain: true
  enableInjector: true
  enableOperatorWebhook: true

# Output:
# -: SriovOperatorConfig sriov-network-operator/default: ok
#   warning: spec.disableDrain: the config daemon changes NICs without a drain, which can interrupt pods that use virtual functions
# 1 checked, 0 denied, 0 skipped
