# A pod with a VF that is bound to vfio-pci, and with hugepages.
# Before you apply this file, read docs/workloads/dpdk.md, and set your nodes and NICs.
# The examples are alternatives, because most of them use the same NICs. Apply one at a time.
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: dpdk
  namespace: sriov-network-operator
spec:
  nodeSelector:
    node-role.kubernetes.io/worker: ""
  nicSelector:
    pfNames: [ens1f0]
  numVfs: 4
  resourceName: dpdk
  deviceType: vfio-pci
---
# The network has no IPAM, because the VF has no kernel interface.
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetwork
metadata:
  name: dpdk
  namespace: sriov-network-operator
spec:
  networkNamespace: default
  resourceName: dpdk
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: dpdk
  namespace: default
spec:
  replicas: 1
  selector:
    matchLabels:
      app: dpdk
  template:
    metadata:
      labels:
        app: dpdk
      annotations:
        k8s.v1.cni.cncf.io/networks: dpdk
    spec:
      containers:
        - name: app
          image: busybox
          command: [sleep, infinity]
          securityContext:
            capabilities:
              # The application locks its buffers in memory.
              add: [IPC_LOCK]
          resources:
            # Without requests, the limits also apply as requests, so the pod has the QoS class Guaranteed.
            limits:
              cpu: "1"
              memory: 128Mi
              hugepages-2Mi: 128Mi
          volumeMounts:
            - name: hugepages
              mountPath: /dev/hugepages
      volumes:
        - name: hugepages
          emptyDir:
            medium: HugePages
