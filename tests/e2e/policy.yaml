apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: example
  namespace: sriov-network-operator
spec:
  nodeSelector:
    kubernetes.io/os: linux
  nicSelector:
    pfNames: [ens1f0]
  numVfs: 8
  resourceName: example
