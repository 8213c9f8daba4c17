apiVersion: sriovnetwork.openshift.io/v1
kind: SriovOperatorConfig
metadata:
  name: default
  namespace: sriov-network-operator
spec:
  logLevel: 1

# Output:
# -: SriovOperatorConfig sriov-network-operator/default: ok
#   warning: spec.enableInjector: absent means off; without the injector, new pods get no VFs unless they request them
#   warning: spec.enableOperatorWebhook: absent means off; without the operator webhook, the cluster stores invalid policies, pools and networks
# 1 checked, 0 denied, 0 skipped
