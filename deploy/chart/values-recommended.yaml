# Values for a new installation: `helm install -f deploy/chart/values-recommended.yaml`.
# The chart has other defaults, so that a migration from the upstream chart changes nothing.

sriovOperatorConfig:
  # Without the SriovOperatorConfig, the operator deploys no component and no webhook.
  deploy: true
  # With the default of 2, nearly all lines of the log are for debugging.
  logLevel: 0

# Eight more NIC models, such as the Intel 82599 and X520. In an existing installation, preview this
# change first, because a policy that selects only a vendor also configures a newly listed NIC.
supportedOpenShiftNICs: true
