apiVersion: sriovnetwork.openshift.io/v1
kind: SriovOperatorConfig
metadata:
  name: default
  namespace: sriov-network-operator
spec:
  configDaemonEnvVars:
    NODE_NAME: me
    "A=B": c
  configDaemonNodeSelector:
    "-": x
  enableInjector: false
  enableOperatorWebhook: false

# Output:
# -: SriovOperatorConfig sriov-network-operator/default: denied
#   line 11: spec.configDaemonNodeSelector[-]: Invalid value: "-": a label key must consist of letters, digits, '-', '_' and '.', and begin and end with a letter or digit
#   line 9: spec.configDaemonEnvVars[A=B]: Invalid value: "A=B": the name of an environment variable must not be empty, and must consist of printable ASCII characters without '='
#   line 8: spec.configDaemonEnvVars[NODE_NAME]: Forbidden: the operator sets this variable
#   warning: the operator webhook is off, so nothing stops this invalid object
# 1 checked, 1 denied, 0 skipped
