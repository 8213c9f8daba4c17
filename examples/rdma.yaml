# Two pods with an RDMA device on Ethernet (RoCE).
# Before you apply this file, read docs/workloads/rdma.md, and set your nodes and NICs.
# The examples are alternatives, because most of them use the same NICs. Apply one at a time.
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: rdma
  namespace: sriov-network-operator
spec:
  nodeSelector:
    node-role.kubernetes.io/worker: ""
  nicSelector:
    pfNames: [ens2f0]
  numVfs: 4
  resourceName: rdma
  isRdma: true
---
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetwork
metadata:
  name: rdma
  namespace: sriov-network-operator
spec:
  networkNamespace: default
  resourceName: rdma
  # Whereabouts gives each pod of the cluster its own address.
  ipam: '{"type": "whereabouts", "range": "192.0.2.0/24", "range_start": "192.0.2.2"}'
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rdma
  namespace: default
spec:
  replicas: 2
  selector:
    matchLabels:
      app: rdma
  template:
    metadata:
      labels:
        app: rdma
      annotations:
        k8s.v1.cni.cncf.io/networks: rdma
    spec:
      containers:
        - name: app
          image: busybox
          command: [sleep, infinity]
          securityContext:
            capabilities:
              # The application locks its buffers in memory.
              add: [IPC_LOCK]
