# A virtual machine with a VF as its second NIC.
# Before you apply this file, read docs/workloads/kubevirt.md, and set your nodes and NICs.
# The examples are alternatives, because most of them use the same NICs. Apply one at a time.
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata:
  name: kubevirt
  namespace: sriov-network-operator
spec:
  nodeSelector:
    node-role.kubernetes.io/worker: ""
  nicSelector:
    pfNames: [ens1f0]
  numVfs: 4
  resourceName: kubevirt
  deviceType: vfio-pci
---
# The network has no IPAM, because the guest configures its own address.
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetwork
metadata:
  name: kubevirt
  namespace: sriov-network-operator
spec:
  networkNamespace: default
  resourceName: kubevirt
  capabilities: '{"mac": true}'
---
apiVersion: kubevirt.io/v1
kind: VirtualMachine
metadata:
  name: sriov
  namespace: default
spec:
  runStrategy: Always
  template:
    spec:
      domain:
        memory:
          guest: 2Gi
        devices:
          interfaces:
            - name: cluster
              masquerade: {}
            - name: fast
              sriov: {}
              macAddress: "02:00:00:00:00:01"
      networks:
        - name: cluster
          pod: {}
        - name: fast
          multus:
            networkName: default/kubevirt
      volumes:
        - name: system
          containerDisk:
            image: quay.io/containerdisks/fedora:latest
