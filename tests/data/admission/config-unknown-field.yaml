apiVersion: sriovnetwork.openshift.io/v1
kind: SriovOperatorConfig
metadata:
  name: default
  namespace: sriov-network-operator
spec:
  enableinjector: true
  enableOperatorWebhook: true

# Output:
# -: SriovOperatorConfig sriov-network-operator/default: denied
#   line 7: spec.enableinjector: Forbidden: unknown field
#   warning: spec.enableInjector: absent means off; without the injector, new pods get no VFs unless they request them
# 1 checked, 1 denied, 0 skipped
