# A node without VFs that has the NICs of the quick start and of all examples. The pages show their plans for it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: supported-nic-ids
  namespace: sriov-network-operator
data:
  Intel_igb_82576: 8086 10c9 10ca
  Intel_i40e_XXV710: 8086 158b 154c
  Nvidia_mlx5_ConnectX-5: 15b3 1017 1018
---
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovOperatorConfig
metadata:
  name: default
  namespace: sriov-network-operator
spec:
  enableInjector: true
  featureGates:
    manageSoftwareBridges: true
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
spec: {}
status:
  syncStatus: Succeeded
  interfaces:
    - {name: enp1s0, pciAddress: "0000:01:00.0", vendor: "8086", deviceID: 10c9, driver: igb, totalvfs: 7, mtu: 1500, linkType: ETH}
    - {name: ens1f0, pciAddress: "0000:18:00.0", vendor: "8086", deviceID: 158b, driver: i40e, totalvfs: 64, mtu: 1500, linkType: ETH}
    - {name: ens1f1, pciAddress: "0000:18:00.1", vendor: "8086", deviceID: 158b, driver: i40e, totalvfs: 64, mtu: 1500, linkType: ETH}
    - {name: ens2f0, pciAddress: "0000:3b:00.0", vendor: "15b3", deviceID: "1017", driver: mlx5_core, totalvfs: 8, mtu: 1500, linkType: ETH}
    - {name: ibs1f0, pciAddress: "0000:5e:00.0", vendor: "15b3", deviceID: "1017", driver: mlx5_core, totalvfs: 8, mtu: 4092, linkType: IB}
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
