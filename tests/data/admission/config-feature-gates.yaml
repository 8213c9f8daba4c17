apiVersion: sriovnetwork.openshift.io/v1
kind: SriovOperatorConfig
metadata:
  name: default
  namespace: sriov-network-operator
spec:
  featureGates:
    parallelNicConfigs: true
  enableInjector: true
  enableOperatorWebhook: true

# Output:
# -: SriovOperatorConfig sriov-network-operator/default: ok
#   warning: spec.featureGates: "parallelNicConfigs" is unknown; use one of parallelNicConfig, resourceInjectorMatchCondition, metricsExporter, manageSoftwareBridges, blockDevicePluginUntilConfigured, mellanoxFirmwareReset, resourceUseMetrics, draPools
# 1 checked, 0 denied, 0 skipped
