# Two pods with an active-backup bond of VFs from two PFs.
# Before you apply this file, read docs/workloads/bonding.md, and set your nodes and NICs.
# The examples are alternatives, because most of them use the same NICs. Apply one at a time.
# Each PF has its own resource, so that a pod never gets both VFs from one PF.
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: bond-a
  namespace: sriov-network-operator
spec:
  nodeSelector:
    node-role.kubernetes.io/worker: ""
  nicSelector:
    pfNames: [ens1f0]
  numVfs: 4
  resourceName: bond_a
---
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: bond-b
  namespace: sriov-network-operator
spec:
  nodeSelector:
    node-role.kubernetes.io/worker: ""
  nicSelector:
    pfNames: [ens1f1]
  numVfs: 4
  resourceName: bond_b
---
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetwork
metadata:
  name: bond-a
  namespace: sriov-network-operator
spec:
  networkNamespace: default
  resourceName: bond_a
  spoofChk: "off"
---
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetwork
metadata:
  name: bond-b
  namespace: sriov-network-operator
spec:
  networkNamespace: default
  resourceName: bond_b
  spoofChk: "off"
---
apiVersion: k8s.cni.cncf.io/v1
kind: NetworkAttachmentDefinition
metadata:
  name: bond
  namespace: default
spec:
  config: |
    {
      "cniVersion": "0.3.1",
      "name": "bond",
      "type": "bond",
      "linksInContainer": true,
      "links": [{"name": "net1"}, {"name": "net2"}],
      "mode": "active-backup",
      "failOverMac": 1,
      "miimon": "100",
      "ipam": {"type": "whereabouts", "range": "192.0.2.0/24", "range_start": "192.0.2.2"}
    }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: bond
  namespace: default
spec:
  replicas: 2
  selector:
    matchLabels:
      app: bond
  template:
    metadata:
      labels:
        app: bond
      annotations:
        # The bond comes last, because its links must exist first.
        k8s.v1.cni.cncf.io/networks: bond-a@net1,bond-b@net2,bond@bond0
    spec:
      containers:
        - name: app
          image: busybox
          command: [sleep, infinity]
