apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: nics
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector: {node-role.kubernetes.io/worker: ""}
  numVfs: 8
  nicSelector: {netFilter: "openstack:net-1"}

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/nics: denied
#   line 10: spec.nicSelector.netFilter: Invalid value: "openstack:net-1": must be openstack/NetworkID:<id> or aws/NetworkID:<id>
# 1 checked, 1 denied, 0 skipped
