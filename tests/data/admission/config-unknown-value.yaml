apiVersion: sriovnetwork.openshift.io/v1
kind: SriovOperatorConfig
metadata:
  name: default
  namespace: sriov-network-operator
spec:
  configurationMode: Systemd
  enableOperatorWebhook: true
  enableInjector: true

# Output:
# -: SriovOperatorConfig sriov-network-operator/default: denied
#   line 7: spec.configurationMode: Unsupported value: "Systemd": supported values: "daemon", "systemd"
# 1 checked, 1 denied, 0 skipped
