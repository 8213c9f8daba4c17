apiVersion: v2
name: sriov-operator
description: SR-IOV networking for Kubernetes and OpenShift
type: application
version: 0.11.0
appVersion: 0.11.0
# The webhooks need match conditions, which are stable since Kubernetes 1.30.
kubeVersion: ">=1.30.0-0"
keywords: [sriov, network, operator, webhook]
# For https://artifacthub.io.
annotations:
  artifacthub.io/category: networking
  artifacthub.io/license: Apache-2.0
  artifacthub.io/operator: "true"
  artifacthub.io/operatorCapabilities: Seamless Upgrades
  artifacthub.io/crds: |
    - { kind: SriovOperatorConfig, version: v1, name: sriovoperatorconfigs.sriovnetwork.openshift.io, displayName: Configuration, description: Configures the operator and the components that it deploys }
    - { kind: SriovNetworkNodePolicy, version: v1, name: sriovnetworknodepolicies.sriovnetwork.openshift.io, displayName: Node policy, description: Splits NICs into virtual functions }
    - { kind: SriovNetworkNodeState, version: v1, name: sriovnetworknodestates.sriovnetwork.openshift.io, displayName: Node state, description: The NICs of a node and their configuration }
    - { kind: SriovNetworkPoolConfig, version: v1, name: sriovnetworkpoolconfigs.sriovnetwork.openshift.io, displayName: Pool, description: Limits how many nodes drain at the same time }
    - { kind: SriovNetwork, version: v1, name: sriovnetworks.sriovnetwork.openshift.io, displayName: Ethernet network, description: Attaches pods to virtual functions }
    - { kind: SriovIBNetwork, version: v1, name: sriovibnetworks.sriovnetwork.openshift.io, displayName: InfiniBand network, description: Attaches pods to virtual functions }
    - { kind: OVSNetwork, version: v1, name: ovsnetworks.sriovnetwork.openshift.io, displayName: Open vSwitch network, description: Attaches pods to an Open vSwitch bridge }
