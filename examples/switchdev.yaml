# Two pods behind an Open vSwitch bridge whose flows the NIC offloads.
# Before you apply this file, read docs/workloads/switchdev.md, and set your nodes and NICs.
# The examples are alternatives, because most of them use the same NICs. Apply one at a time.
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: switchdev
  namespace: sriov-network-operator
spec:
  nodeSelector:
    node-role.kubernetes.io/worker: ""
  nicSelector:
    pfNames: [ens2f0]
  numVfs: 4
  resourceName: switchdev
  eSwitchMode: switchdev
  # The bridge needs the feature gate manageSoftwareBridges.
  bridge:
    ovs: {}
---
apiVersion: sriovnetwork.openshift.io/v1
kind: OVSNetwork
metadata:
  name: switchdev
  namespace: sriov-network-operator
spec:
  networkNamespace: default
  resourceName: switchdev
  # Whereabouts gives each pod of the cluster its own address.
  ipam: '{"type": "whereabouts", "range": "192.0.2.0/24", "range_start": "192.0.2.2"}'
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: switchdev
  namespace: default
spec:
  replicas: 2
  selector:
    matchLabels:
      app: switchdev
  template:
    metadata:
      labels:
        app: switchdev
      annotations:
        k8s.v1.cni.cncf.io/networks: switchdev
    spec:
      containers:
        - name: app
          image: busybox
          command: [sleep, infinity]
