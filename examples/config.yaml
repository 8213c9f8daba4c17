# The config of the operator, with both webhooks. It needs this name, and the namespace of the operator.
# docs/reference/custom-resources.md describes all fields.
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovOperatorConfig
metadata:
  name: default
  namespace: sriov-network-operator
spec:
  # The operator webhook sets defaults, and denies invalid policies, pools and networks.
  enableOperatorWebhook: true
  # The injector adds the requests for VFs to pods that name a network.
  enableInjector: true
