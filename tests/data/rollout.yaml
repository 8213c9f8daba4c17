# A cluster with a policy that has created four virtual functions on two nodes. The third node is new.
apiVersion: v1
kind: ConfigMap
metadata:
  name: supported-nic-ids
  namespace: sriov-network-operator
data:
  Intel_i40e_XXV710: 8086 158b 154c
  Nvidia_mlx5_ConnectX-5: 15b3 1017 1018
---
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovOperatorConfig
metadata:
  name: default
  namespace: sriov-network-operator
spec:
  enableOperatorWebhook: true
---
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkPoolConfig
metadata:
  name: workers
  namespace: sriov-network-operator
spec:
  maxUnavailable: 1
  nodeSelector:
    matchLabels:
      node-role.kubernetes.io/worker: ""
---
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: fast
  namespace: sriov-network-operator
spec:
  resourceName: fast_nics
  nodeSelector:
    node-role.kubernetes.io/worker: ""
  numVfs: 4
  nicSelector:
    pfNames: [ens1f0]
  deviceType: netdevice
  isRdma: false
  priority: 99
---
apiVersion: v1
kind: Node
metadata:
  name: worker-0
  labels:
    kubernetes.io/hostname: worker-0
    kubernetes.io/os: linux
    node-role.kubernetes.io/worker: ""
---
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodeState
metadata:
  name: worker-0
  namespace: sriov-network-operator
spec:
  interfaces:
    - name: ens1f0
      pciAddress: "0000:18:00.0"
      numVfs: 4
      vfGroups:
        - deviceType: netdevice
          policyName: fast
          resourceName: fast_nics
          vfRange: 0-3
status:
  syncStatus: Succeeded
  interfaces:
    - name: ens1f0
      pciAddress: "0000:18:00.0"
      vendor: "15b3"
      deviceID: "1017"
      driver: mlx5_core
      totalvfs: 4
      numVfs: 4
      mtu: 1500
      linkType: ETH
---
apiVersion: v1
kind: Node
metadata:
  name: worker-1
  labels:
    kubernetes.io/hostname: worker-1
    kubernetes.io/os: linux
    node-role.kubernetes.io/worker: ""
---
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodeState
metadata:
  name: worker-1
  namespace: sriov-network-operator
spec:
  interfaces:
    - name: ens1f0
      pciAddress: "0000:18:00.0"
      numVfs: 4
      vfGroups:
        - deviceType: netdevice
          policyName: fast
          resourceName: fast_nics
          vfRange: 0-3
status:
  syncStatus: Succeeded
  interfaces:
    - name: ens1f0
      pciAddress: "0000:18:00.0"
      vendor: "8086"
      deviceID: "158b"
      driver: i40e
      totalvfs: 64
      numVfs: 4
      mtu: 1500
      linkType: ETH
---
apiVersion: v1
kind: Node
metadata:
  name: worker-2
  labels:
    kubernetes.io/hostname: worker-2
    kubernetes.io/os: linux
    node-role.kubernetes.io/worker: ""
---
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodeState
metadata:
  name: worker-2
  namespace: sriov-network-operator
spec: {}
status:
  syncStatus: Succeeded
  interfaces:
    - name: ens1f0
      pciAddress: "0000:18:00.0"
      vendor: "8086"
      deviceID: "158b"
      driver: i40e
      totalvfs: 64
      numVfs: 0
      mtu: 1500
      linkType: ETH
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: sriov-network-operator
  namespace: sriov-network-operator
spec:
  selector: {}
  template:
    spec:
      containers:
        - name: operator
          env:
            - {name: SRIOV_NETWORK_CONFIG_DAEMON_IMAGE, value: example.com/config-daemon}
