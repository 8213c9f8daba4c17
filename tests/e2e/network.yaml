apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetwork
metadata:
  name: example
  namespace: sriov-network-operator
spec:
  networkNamespace: default
  resourceName: example
  ipam: '{"type": "host-local", "subnet": "10.56.217.0/24"}'
