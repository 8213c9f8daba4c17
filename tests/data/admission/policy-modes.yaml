apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: nics
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector: {node-role.kubernetes.io/worker: ""}
  numVfs: 8
  nicSelector: {pfNames: [ens1f0]}
  deviceType: vfio-pci
  isRdma: true

# Output:
# -: SriovNetworkNodePolicy sriov-network-operator/nics: denied
#   line 12: spec.isRdma: Invalid value: true: must be false with deviceType vfio-pci, because vfio-pci replaces the driver that RDMA needs
#   NODE      NIC     PCI ADDRESS   VFS
#   worker-0  ens1f0  0000:18:00.0  0-7
#   worker-1  ens1f0  0000:18:00.0  0-7
# 1 checked, 1 denied, 0 skipped
