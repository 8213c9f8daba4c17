apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetwork
metadata:
  name: fast
  namespace: default
spec:
  resourceName: fast_nics
  networkNamespace: other

# Output:
# -: SriovNetwork default/fast: denied
#   line 8: spec.networkNamespace: Forbidden: networkNamespace cannot be set outside namespace "sriov-network-operator"; other networks are for their own namespace
# 1 checked, 1 denied, 0 skipped
