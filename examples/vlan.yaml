# Two pods with a kernel interface in VLAN 100.
# Before you apply this file, read docs/workloads/vlan.md, and set your nodes and NICs.
# The examples are alternatives, because most of them use the same NICs. Apply one at a time.
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: vlan
  namespace: sriov-network-operator
spec:
  nodeSelector:
    node-role.kubernetes.io/worker: ""
  nicSelector:
    pfNames: [ens1f0]
  numVfs: 4
  resourceName: vlan
---
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetwork
metadata:
  name: vlan
  namespace: sriov-network-operator
spec:
  networkNamespace: default
  resourceName: vlan
  vlan: 100
  # Whereabouts gives each pod of the cluster its own address.
  ipam: '{"type": "whereabouts", "range": "192.0.2.0/24", "range_start": "192.0.2.2"}'
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: vlan
  namespace: default
spec:
  replicas: 2
  selector:
    matchLabels:
      app: vlan
  template:
    metadata:
      labels:
        app: vlan
      annotations:
        k8s.v1.cni.cncf.io/networks: vlan
    spec:
      containers:
        - name: app
          image: busybox
          command: [sleep, infinity]
