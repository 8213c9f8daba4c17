# Generated from deploy/chart by `make generate`. Do not edit.
---
# Source: sriov-operator/templates/namespace.yaml
apiVersion: v1
kind: Namespace
metadata:
  name: "sriov-network-operator"
  annotations:
    # The deletion of the namespace would delete all policies and node states.
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
    # Otherwise, OpenShift adds the default node selector of the cluster to each pod, and a replica can fit no node.
    openshift.io/node-selector: ""
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
    # The pods of the config daemon and the device plugin are privileged, because they configure the node. Those of the operator are not.
    pod-security.kubernetes.io/enforce: privileged
    pod-security.kubernetes.io/warn: privileged
    pod-security.kubernetes.io/audit: privileged
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: ovsnetworks.sriovnetwork.openshift.io
spec:
  group: sriovnetwork.openshift.io
  names:
    categories:
    - sriov
    kind: OVSNetwork
    listKind: OVSNetworkList
    plural: ovsnetworks
    shortNames:
    - ovsnet
    singular: ovsnetwork
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.resourceName
      name: Resource
      type: string
    - jsonPath: .spec.networkNamespace
      name: Network Namespace
      type: string
    - jsonPath: .spec.vlan
      name: VLAN
      type: integer
    name: v1
    schema:
      openAPIV3Schema:
        description: >-
          A network that pods attach to through virtual functions behind an Open vSwitch
          bridge.
        properties:
          apiVersion:
            description: Version of the schema of this object.
            type: string
          kind:
            description: Kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: Settings of the network.
            properties:
              bridge:
                description: >-
                  Name of the Open vSwitch bridge. By default, the CNI plugin finds the bridge
                  through the physical function.
                type: string
              capabilities:
                description: Capabilities of the CNI plugin, a JSON object.
                type: string
              interfaceType:
                description: Type of the interface in Open vSwitch.
                type: string
              ipam:
                description: IPAM configuration, a JSON object.
                type: string
              metaPlugins:
                description: Configurations of additional CNI plugins, as JSON objects separated by commas.
                type: string
              mtu:
                description: MTU of the bridge port, in bytes.
                type: integer
              networkNamespace:
                description: |-
                  Namespace of the NetworkAttachmentDefinition. The default is the namespace of the network. Only networks in the operator's
                  namespace can set another one.
                type: string
              resourceName:
                description: Name of the resource that provides the virtual functions, without the prefix.
                type: string
              trunk:
                description: VLANs of a trunk port.
                items:
                  description: One VLAN of a trunk port, or a range of VLANs.
                  properties:
                    id:
                      description: A VLAN id.
                      maximum: 4095
                      minimum: 0
                      type: integer
                    maxID:
                      description: Last VLAN id of a range.
                      maximum: 4095
                      minimum: 0
                      type: integer
                    minID:
                      description: First VLAN id of a range.
                      maximum: 4095
                      minimum: 0
                      type: integer
                  type: object
                type: array
              vlan:
                description: VLAN id of the bridge port.
                maximum: 4095
                minimum: 0
                type: integer
            required:
            - resourceName
            type: object
          status:
            description: Status of a kind that reports only conditions.
            properties:
              conditions:
                description: The latest observations of the object's state.
                items:
                  description: One aspect of the state of an object.
                  properties:
                    lastTransitionTime:
                      description: Time of the last change of the status.
                      format: date-time
                      type: string
                    message:
                      description: Explanation of the last change. Can be empty.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: Generation of the object that the condition describes.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: Reason for the last change, as one word in CamelCase.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: "Status of the condition: True, False or Unknown."
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: Type of the condition, in CamelCase.
                      maxLength: 316
                      pattern: >-
                        ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - type
                  - status
                  - reason
                  - message
                  - lastTransitionTime
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: sriovibnetworks.sriovnetwork.openshift.io
spec:
  group: sriovnetwork.openshift.io
  names:
    categories:
    - sriov
    kind: SriovIBNetwork
    listKind: SriovIBNetworkList
    plural: sriovibnetworks
    shortNames:
    - sriovibnet
    singular: sriovibnetwork
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.resourceName
      name: Resource
      type: string
    - jsonPath: .spec.networkNamespace
      name: Network Namespace
      type: string
    name: v1
    schema:
      openAPIV3Schema:
        description: An InfiniBand network that pods attach to through virtual functions.
        properties:
          apiVersion:
            description: Version of the schema of this object.
            type: string
          kind:
            description: Kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: Settings of the network.
            properties:
              capabilities:
                description: "Capabilities of the CNI plugin, a JSON object such as `{\"infinibandGUID\": true}`."
                type: string
              ipam:
                description: IPAM configuration, a JSON object.
                type: string
              linkState:
                description: Link state of the virtual function.
                enum:
                - auto
                - enable
                - disable
                type: string
              metaPlugins:
                description: Configurations of additional CNI plugins, as JSON objects separated by commas.
                type: string
              networkNamespace:
                description: |-
                  Namespace of the NetworkAttachmentDefinition. The default is the namespace of the network. Only networks in the operator's
                  namespace can set another one.
                type: string
              resourceName:
                description: Name of the resource that provides the virtual functions, without the prefix.
                type: string
            required:
            - resourceName
            type: object
          status:
            description: Status of a kind that reports only conditions.
            properties:
              conditions:
                description: The latest observations of the object's state.
                items:
                  description: One aspect of the state of an object.
                  properties:
                    lastTransitionTime:
                      description: Time of the last change of the status.
                      format: date-time
                      type: string
                    message:
                      description: Explanation of the last change. Can be empty.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: Generation of the object that the condition describes.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: Reason for the last change, as one word in CamelCase.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: "Status of the condition: True, False or Unknown."
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: Type of the condition, in CamelCase.
                      maxLength: 316
                      pattern: >-
                        ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - type
                  - status
                  - reason
                  - message
                  - lastTransitionTime
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: sriovnetworknodepolicies.sriovnetwork.openshift.io
spec:
  group: sriovnetwork.openshift.io
  names:
    categories:
    - sriov
    kind: SriovNetworkNodePolicy
    listKind: SriovNetworkNodePolicyList
    plural: sriovnetworknodepolicies
    shortNames:
    - sriovpolicy
    - snnp
    singular: sriovnetworknodepolicy
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.matchedNodeCount
      name: Matched
      type: integer
    - jsonPath: .status.readyNodeCount
      name: Ready Nodes
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Progressing")].status
      name: Progressing
      type: string
    - jsonPath: .status.conditions[?(@.type=="Degraded")].status
      name: Degraded
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.resourceName
      name: Resource
      type: string
    - jsonPath: .spec.numVfs
      name: VFs
      type: integer
    - jsonPath: .spec.priority
      name: Priority
      type: integer
    name: v1
    schema:
      openAPIV3Schema:
        description: >-
          Creates virtual functions on the selected NICs of the selected nodes, and
          offers them as a resource.
        properties:
          apiVersion:
            description: Version of the schema of this object.
            type: string
          kind:
            description: Kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: Settings of the virtual functions.
            properties:
              bridge:
                description: >-
                  Software bridge to which the physical functions are attached. Requires
                  eSwitchMode switchdev.
                properties:
                  ovs:
                    description: Open vSwitch bridge. An empty object creates a bridge with default settings.
                    properties:
                      bridge:
                        description: Settings of the bridge.
                        properties:
                          datapathType:
                            description: Column `datapath_type` of the bridge's row.
                            type: string
                          externalIDs:
                            additionalProperties:
                              type: string
                            description: Column `external_ids` of the bridge's row.
                            type: object
                          failMode:
                            description: Column `fail_mode` of the bridge's row.
                            enum:
                            - secure
                            - standalone
                            type: string
                          otherConfig:
                            additionalProperties:
                              type: string
                            description: Column `other_config` of the bridge's row.
                            type: object
                        type: object
                      uplink:
                        description: Settings of the uplink.
                        properties:
                          interface:
                            description: Settings of the uplink's interface.
                            properties:
                              externalIDs:
                                additionalProperties:
                                  type: string
                                description: Column `external_ids` of the interface's row.
                                type: object
                              mtuRequest:
                                description: Column `mtu_request` of the interface's row, in bytes.
                                type: integer
                              options:
                                additionalProperties:
                                  type: string
                                description: Column `options` of the interface's row.
                                type: object
                              otherConfig:
                                additionalProperties:
                                  type: string
                                description: Column `other_config` of the interface's row.
                                type: object
                              type:
                                description: Column `type` of the interface's row.
                                type: string
                            type: object
                        type: object
                    type: object
                type: object
              deviceType:
                default: netdevice
                description: Driver type of the virtual functions.
                enum:
                - netdevice
                - vfio-pci
                type: string
              eSwitchMode:
                description: Mode of the NIC's embedded switch.
                enum:
                - legacy
                - switchdev
                type: string
              excludeTopology:
                description: >-
                  If true, the device plugin does not report the NUMA node of the virtual
                  functions.
                type: boolean
              externallyManaged:
                description: >-
                  If true, the config daemon does not create the virtual functions. They must
                  already exist.
                type: boolean
              isRdma:
                description: If true, the virtual functions are also RDMA devices.
                type: boolean
              linkType:
                description: Link type of the physical function.
                enum:
                - eth
                - ETH
                - ib
                - IB
                type: string
              mtu:
                description: MTU of the physical and virtual functions, in bytes.
                minimum: 1
                type: integer
              needVhostNet:
                description: If true, pods that use the resource get `/dev/vhost-net`.
                type: boolean
              nicSelector:
                description: Selects the NICs.
                properties:
                  deviceID:
                    description: >-
                      PCI device id of the physical function, four lower-case hexadecimal digits such
                      as `158b`.
                    type: string
                  netFilter:
                    description: "Network of a virtual machine's NIC: `openstack/NetworkID:<id>` or `aws/NetworkID:<id>`."
                    type: string
                  pfNames:
                    description: "Names of physical functions, each with an optional range of virtual functions: `ens1f0` or `ens1f0#0-3`."
                    items:
                      type: string
                    type: array
                  rootDevices:
                    description: PCI addresses of physical functions, such as `0000:18:00.0`.
                    items:
                      type: string
                    type: array
                  vendor:
                    description: PCI vendor id, four lower-case hexadecimal digits such as `8086`.
                    type: string
                type: object
              nodeSelector:
                additionalProperties:
                  type: string
                description: Labels of the selected nodes. An empty selector selects all nodes.
                type: object
              numVfs:
                description: >-
                  Number of virtual functions of each physical function. The operator webhook
                  denies 0.
                minimum: 0
                type: integer
              priority:
                description: |-
                  Priority of the policy, from 0 (highest) to 99 (lowest). The webhook sets 99 if a new
                  policy has no priority, or if an update removes it. A stored policy without a priority has
                  the priority 0.
                maximum: 99
                minimum: 0
                type: integer
              resourceName:
                description: Name of the resource that provides the virtual functions, without the prefix.
                type: string
              vdpaType:
                description: >-
                  Type of the vDPA devices on the virtual functions. Requires eSwitchMode
                  switchdev.
                enum:
                - virtio
                - vhost
                type: string
            required:
            - nicSelector
            - nodeSelector
            - numVfs
            - resourceName
            type: object
          status:
            description: Status of a kind that configures nodes. The operator writes it.
            properties:
              conditions:
                description: The latest observations of the object's state.
                items:
                  description: One aspect of the state of an object.
                  properties:
                    lastTransitionTime:
                      description: Time of the last change of the status.
                      format: date-time
                      type: string
                    message:
                      description: Explanation of the last change. Can be empty.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: Generation of the object that the condition describes.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: Reason for the last change, as one word in CamelCase.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: "Status of the condition: True, False or Unknown."
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: Type of the condition, in CamelCase.
                      maxLength: 316
                      pattern: >-
                        ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - type
                  - status
                  - reason
                  - message
                  - lastTransitionTime
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              matchedNodeCount:
                description: Number of nodes that the object selects.
                minimum: 0
                type: integer
              readyNodeCount:
                description: Number of selected nodes that are configured.
                minimum: 0
                type: integer
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: sriovnetworknodestates.sriovnetwork.openshift.io
spec:
  group: sriovnetwork.openshift.io
  names:
    categories:
    - sriov
    kind: SriovNetworkNodeState
    listKind: SriovNetworkNodeStateList
    plural: sriovnetworknodestates
    shortNames:
    - sriovstate
    - snns
    singular: sriovnetworknodestate
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.syncStatus
      name: Sync Status
      type: string
    - jsonPath: .metadata.annotations.sriovnetwork\.openshift\.io/desired-state
      name: Desired Sync State
      priority: 1
      type: string
    - jsonPath: .metadata.annotations.sriovnetwork\.openshift\.io/current-state
      name: Current Sync State
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Progressing")].status
      name: Progressing
      type: string
    - jsonPath: .status.conditions[?(@.type=="Degraded")].status
      name: Degraded
      type: string
    - jsonPath: .status.conditions[?(@.type=="Draining")].status
      name: Draining
      type: string
    - jsonPath: .status.conditions[?(@.type=="Phase")].reason
      name: Phase
      type: string
    - jsonPath: .status.conditions[?(@.type=="Progressing")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Impaired")].reason
      name: Impaired
      type: string
    name: v1
    schema:
      openAPIV3Schema:
        description: The SR-IOV state of the node of the same name.
        properties:
          apiVersion:
            description: Version of the schema of this object.
            type: string
          kind:
            description: Kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: Desired state of a node.
            properties:
              bridges:
                description: Software bridges.
                properties:
                  ovs:
                    description: Open vSwitch bridges.
                    items:
                      description: An Open vSwitch bridge of a node.
                      properties:
                        bridge:
                          description: Settings of the bridge.
                          properties:
                            datapathType:
                              description: Column `datapath_type` of the bridge's row.
                              type: string
                            externalIDs:
                              additionalProperties:
                                type: string
                              description: Column `external_ids` of the bridge's row.
                              type: object
                            failMode:
                              description: Column `fail_mode` of the bridge's row.
                              enum:
                              - secure
                              - standalone
                              type: string
                            otherConfig:
                              additionalProperties:
                                type: string
                              description: Column `other_config` of the bridge's row.
                              type: object
                          type: object
                        name:
                          description: Name of the bridge.
                          type: string
                        uplinks:
                          description: Uplinks of the bridge.
                          items:
                            description: An uplink of an Open vSwitch bridge.
                            properties:
                              interface:
                                description: Settings of the uplink's interface.
                                properties:
                                  externalIDs:
                                    additionalProperties:
                                      type: string
                                    description: Column `external_ids` of the interface's row.
                                    type: object
                                  mtuRequest:
                                    description: Column `mtu_request` of the interface's row, in bytes.
                                    type: integer
                                  options:
                                    additionalProperties:
                                      type: string
                                    description: Column `options` of the interface's row.
                                    type: object
                                  otherConfig:
                                    additionalProperties:
                                      type: string
                                    description: Column `other_config` of the interface's row.
                                    type: object
                                  type:
                                    description: Column `type` of the interface's row.
                                    type: string
                                type: object
                              name:
                                description: Name of the physical function.
                                type: string
                              pciAddress:
                                description: PCI address of the physical function.
                                type: string
                            required:
                            - pciAddress
                            type: object
                          type: array
                      required:
                      - name
                      type: object
                    type: array
                type: object
              interfaces:
                description: Physical functions with their groups of virtual functions.
                items:
                  description: Settings of a physical function.
                  properties:
                    eSwitchMode:
                      description: "Mode of the NIC's embedded switch: legacy or switchdev."
                      type: string
                    externallyManaged:
                      description: If true, the config daemon does not create the virtual functions.
                      type: boolean
                    linkType:
                      description: Link type of the physical function.
                      type: string
                    mtu:
                      description: MTU of the physical function, in bytes.
                      type: integer
                    name:
                      description: Name of the physical function.
                      type: string
                    numVfs:
                      description: Number of virtual functions.
                      type: integer
                    pciAddress:
                      description: PCI address of the physical function.
                      type: string
                    vfGroups:
                      description: Groups of virtual functions. Each group belongs to one resource.
                      items:
                        description: A group of virtual functions of one physical function.
                        properties:
                          deviceType:
                            description: Driver type of the virtual functions.
                            type: string
                          isRdma:
                            description: If true, the virtual functions are also RDMA devices.
                            type: boolean
                          mtu:
                            description: MTU of the virtual functions, in bytes.
                            type: integer
                          policyName:
                            description: Name of the policy that requests the group.
                            type: string
                          resourceName:
                            description: Name of the resource that provides the group, without the prefix.
                            type: string
                          vdpaType:
                            description: Type of the vDPA devices on the virtual functions.
                            type: string
                          vfRange:
                            description: First and last virtual function, such as `0-3`.
                            type: string
                        type: object
                      type: array
                  required:
                  - pciAddress
                  type: object
                type: array
              system:
                description: Settings of the whole node.
                properties:
                  ovsConfig:
                    additionalProperties:
                      type: string
                    description: >-
                      Entries of `other_config` in Open vSwitch, for a node with a NIC in switchdev
                      mode.
                    type: object
                  rdmaMode:
                    description: Network namespace mode of the RDMA subsystem.
                    enum:
                    - shared
                    - exclusive
                    type: string
                type: object
            type: object
          status:
            description: Observed state of a node.
            properties:
              bridges:
                description: Software bridges.
                properties:
                  ovs:
                    description: Open vSwitch bridges.
                    items:
                      description: An Open vSwitch bridge of a node.
                      properties:
                        bridge:
                          description: Settings of the bridge.
                          properties:
                            datapathType:
                              description: Column `datapath_type` of the bridge's row.
                              type: string
                            externalIDs:
                              additionalProperties:
                                type: string
                              description: Column `external_ids` of the bridge's row.
                              type: object
                            failMode:
                              description: Column `fail_mode` of the bridge's row.
                              enum:
                              - secure
                              - standalone
                              type: string
                            otherConfig:
                              additionalProperties:
                                type: string
                              description: Column `other_config` of the bridge's row.
                              type: object
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        name:
                          description: Name of the bridge.
                          type: string
                        uplinks:
                          description: Uplinks of the bridge.
                          items:
                            description: An uplink of an Open vSwitch bridge.
                            properties:
                              interface:
                                description: Settings of the uplink's interface.
                                properties:
                                  externalIDs:
                                    additionalProperties:
                                      type: string
                                    description: Column `external_ids` of the interface's row.
                                    type: object
                                  mtuRequest:
                                    description: Column `mtu_request` of the interface's row, in bytes.
                                    type: integer
                                  options:
                                    additionalProperties:
                                      type: string
                                    description: Column `options` of the interface's row.
                                    type: object
                                  otherConfig:
                                    additionalProperties:
                                      type: string
                                    description: Column `other_config` of the interface's row.
                                    type: object
                                  type:
                                    description: Column `type` of the interface's row.
                                    type: string
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              name:
                                description: Name of the physical function.
                                type: string
                              pciAddress:
                                description: PCI address of the physical function.
                                type: string
                            required:
                            - pciAddress
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          type: array
                      required:
                      - name
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                type: object
                x-kubernetes-preserve-unknown-fields: true
              conditions:
                description: The latest observations of the node's state.
                items:
                  description: One aspect of the state of an object.
                  properties:
                    lastTransitionTime:
                      description: Time of the last change of the status.
                      format: date-time
                      type: string
                    message:
                      description: Explanation of the last change. Can be empty.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: Generation of the object that the condition describes.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: Reason for the last change, as one word in CamelCase.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: "Status of the condition: True, False or Unknown."
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: Type of the condition, in CamelCase.
                      maxLength: 316
                      pattern: >-
                        ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - type
                  - status
                  - reason
                  - message
                  - lastTransitionTime
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              interfaces:
                description: Physical functions of the node.
                items:
                  description: Reported state of a physical function.
                  properties:
                    Vfs:
                      description: Existing virtual functions.
                      items:
                        description: Reported state of a virtual function.
                        properties:
                          Vlan:
                            description: VLAN id.
                            type: integer
                          adminMac:
                            description: MAC address that the physical function has for the virtual function.
                            type: string
                          assigned:
                            description: User of the virtual function.
                            type: string
                          deviceID:
                            description: PCI device id.
                            type: string
                          driver:
                            description: Driver in use.
                            type: string
                          guid:
                            description: InfiniBand GUID.
                            type: string
                          mac:
                            description: MAC address.
                            type: string
                          mtu:
                            description: MTU, in bytes.
                            type: integer
                          name:
                            description: Name of the network device.
                            type: string
                          pciAddress:
                            description: PCI address.
                            type: string
                          representorName:
                            description: Name of the representor in switchdev mode.
                            type: string
                          vdpaType:
                            description: Type of the vDPA device.
                            type: string
                          vendor:
                            description: PCI vendor id.
                            type: string
                          vfID:
                            description: Index of the virtual function in its physical function, from 0.
                            type: integer
                        required:
                        - pciAddress
                        - vfID
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      type: array
                    altNames:
                      description: Alternative names of the physical function.
                      items:
                        type: string
                      type: array
                    deviceID:
                      description: PCI device id.
                      type: string
                    driver:
                      description: Driver in use.
                      type: string
                    eSwitchMode:
                      description: Mode of the NIC's embedded switch.
                      type: string
                    externallyManaged:
                      description: If true, the config daemon does not create the virtual functions.
                      type: boolean
                    linkAdminState:
                      description: "Administrative state of the link: up or down."
                      type: string
                    linkSpeed:
                      description: Speed of the link.
                      type: string
                    linkType:
                      description: Type of the link.
                      type: string
                    mac:
                      description: MAC address.
                      type: string
                    mtu:
                      description: MTU, in bytes.
                      type: integer
                    name:
                      description: Name of the physical function.
                      type: string
                    netFilter:
                      description: Network of a virtual machine's NIC, such as `openstack/NetworkID:<id>`.
                      type: string
                    numVfs:
                      description: Number of existing virtual functions.
                      type: integer
                    pciAddress:
                      description: PCI address.
                      type: string
                    totalvfs:
                      description: Number of virtual functions that the NIC supports.
                      type: integer
                    vendor:
                      description: PCI vendor id.
                      type: string
                  required:
                  - pciAddress
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                type: array
              lastSyncError:
                description: Error of the last synchronization.
                type: string
              syncStatus:
                description: "Status of the synchronization: Succeeded, Failed or InProgress."
                type: string
              system:
                description: Settings of the whole node.
                properties:
                  ovsConfig:
                    additionalProperties:
                      type: string
                    description: >-
                      Entries of `other_config` in Open vSwitch, for a node with a NIC in switchdev
                      mode.
                    type: object
                  rdmaMode:
                    description: Network namespace mode of the RDMA subsystem.
                    enum:
                    - shared
                    - exclusive
                    type: string
                type: object
                x-kubernetes-preserve-unknown-fields: true
            type: object
            x-kubernetes-preserve-unknown-fields: true
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: sriovnetworkpoolconfigs.sriovnetwork.openshift.io
spec:
  group: sriovnetwork.openshift.io
  names:
    categories:
    - sriov
    kind: SriovNetworkPoolConfig
    listKind: SriovNetworkPoolConfigList
    plural: sriovnetworkpoolconfigs
    shortNames:
    - sriovpool
    singular: sriovnetworkpoolconfig
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.matchedNodeCount
      name: Matched
      type: integer
    - jsonPath: .status.readyNodeCount
      name: Ready Nodes
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Progressing")].status
      name: Progressing
      type: string
    - jsonPath: .status.conditions[?(@.type=="Degraded")].status
      name: Degraded
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1
    schema:
      openAPIV3Schema:
        description: "Settings for a pool of nodes: the number of concurrent drains, the RDMA mode and the OVS hardware offload."
        properties:
          apiVersion:
            description: Version of the schema of this object.
            type: string
          kind:
            description: Kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: Desired state of a pool.
            properties:
              maxUnavailable:
                anyOf:
                - type: integer
                - type: string
                description: "Number of nodes that can drain at the same time: a number from 0, or a percentage from `1%` to `100%`. The default is 1."
                x-kubernetes-int-or-string: true
              nodeSelector:
                description: Selects the nodes of the pool. A missing or empty selector selects all nodes.
                properties:
                  matchExpressions:
                    description: Requirements as expressions.
                    items:
                      description: A requirement on one label.
                      properties:
                        key:
                          description: The label's key.
                          type: string
                        operator:
                          description: In, NotIn, Exists or DoesNotExist.
                          type: string
                        values:
                          description: Values for In and NotIn.
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - key
                      - operator
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                  matchLabels:
                    additionalProperties:
                      type: string
                    description: Required labels with their values.
                    type: object
                type: object
                x-kubernetes-map-type: atomic
              ovsHardwareOffloadConfig:
                description: Hardware offload of Open vSwitch.
                properties:
                  name:
                    description: Name of the MachineConfigPool, on OpenShift.
                    type: string
                  otherConfig:
                    additionalProperties:
                      type: string
                    default:
                      hw-offload: "true"
                    description: >-
                      Entries of `other_config` in Open vSwitch. They replace the default, and a
                      change reboots the nodes.
                    type: object
                type: object
              rdmaMode:
                description: Network namespace mode of the RDMA subsystem.
                enum:
                - shared
                - exclusive
                type: string
            type: object
          status:
            description: Status of a kind that configures nodes. The operator writes it.
            properties:
              conditions:
                description: The latest observations of the object's state.
                items:
                  description: One aspect of the state of an object.
                  properties:
                    lastTransitionTime:
                      description: Time of the last change of the status.
                      format: date-time
                      type: string
                    message:
                      description: Explanation of the last change. Can be empty.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: Generation of the object that the condition describes.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: Reason for the last change, as one word in CamelCase.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: "Status of the condition: True, False or Unknown."
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: Type of the condition, in CamelCase.
                      maxLength: 316
                      pattern: >-
                        ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - type
                  - status
                  - reason
                  - message
                  - lastTransitionTime
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              matchedNodeCount:
                description: Number of nodes that the object selects.
                minimum: 0
                type: integer
              readyNodeCount:
                description: Number of selected nodes that are configured.
                minimum: 0
                type: integer
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: sriovnetworks.sriovnetwork.openshift.io
spec:
  group: sriovnetwork.openshift.io
  names:
    categories:
    - sriov
    kind: SriovNetwork
    listKind: SriovNetworkList
    plural: sriovnetworks
    shortNames:
    - sriovnet
    singular: sriovnetwork
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.resourceName
      name: Resource
      type: string
    - jsonPath: .spec.networkNamespace
      name: Network Namespace
      type: string
    - jsonPath: .spec.vlan
      name: VLAN
      type: integer
    name: v1
    schema:
      openAPIV3Schema:
        description: An Ethernet network that pods attach to through virtual functions.
        properties:
          apiVersion:
            description: Version of the schema of this object.
            type: string
          kind:
            description: Kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: Settings of the network.
            properties:
              capabilities:
                description: "Capabilities of the CNI plugin, a JSON object such as `{\"mac\": true}`."
                type: string
              ipam:
                description: IPAM configuration, a JSON object.
                type: string
              linkState:
                description: Link state of the virtual function.
                enum:
                - auto
                - enable
                - disable
                type: string
              logFile:
                description: Path of the CNI plugin's log file on the node.
                type: string
              logLevel:
                default: info
                description: Log level of the CNI plugin.
                enum:
                - panic
                - error
                - warning
                - info
                - debug
                - ""
                type: string
              maxTxRate:
                description: Maximum transmit rate of the virtual function, in Mbit/s. 0 disables the limit.
                minimum: 0
                type: integer
              metaPlugins:
                description: Configurations of additional CNI plugins, as JSON objects separated by commas.
                type: string
              minTxRate:
                description: Minimum transmit rate of the virtual function, in Mbit/s.
                minimum: 0
                type: integer
              networkNamespace:
                description: |-
                  Namespace of the NetworkAttachmentDefinition. The default is the namespace of the network. Only networks in the operator's
                  namespace can set another one.
                type: string
              resourceName:
                description: Name of the resource that provides the virtual functions, without the prefix.
                type: string
              spoofChk:
                description: MAC spoof checking of the virtual function.
                enum:
                - "on"
                - "off"
                type: string
              trust:
                description: Trust mode of the virtual function.
                enum:
                - "on"
                - "off"
                type: string
              vlan:
                description: VLAN id of the virtual function. 0 means no VLAN.
                maximum: 4094
                minimum: 0
                type: integer
              vlanProto:
                description: VLAN protocol of the virtual function.
                enum:
                - 802.1q
                - 802.1Q
                - 802.1ad
                - 802.1AD
                type: string
              vlanQoS:
                description: VLAN quality of service of the virtual function.
                maximum: 7
                minimum: 0
                type: integer
            required:
            - resourceName
            type: object
          status:
            description: Status of a kind that reports only conditions.
            properties:
              conditions:
                description: The latest observations of the object's state.
                items:
                  description: One aspect of the state of an object.
                  properties:
                    lastTransitionTime:
                      description: Time of the last change of the status.
                      format: date-time
                      type: string
                    message:
                      description: Explanation of the last change. Can be empty.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: Generation of the object that the condition describes.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: Reason for the last change, as one word in CamelCase.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: "Status of the condition: True, False or Unknown."
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: Type of the condition, in CamelCase.
                      maxLength: 316
                      pattern: >-
                        ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - type
                  - status
                  - reason
                  - message
                  - lastTransitionTime
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: sriovoperatorconfigs.sriovnetwork.openshift.io
spec:
  group: sriovnetwork.openshift.io
  names:
    categories:
    - sriov
    kind: SriovOperatorConfig
    listKind: SriovOperatorConfigList
    plural: sriovoperatorconfigs
    shortNames:
    - sriovconfig
    singular: sriovoperatorconfig
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1
    schema:
      openAPIV3Schema:
        description: >-
          Configures the components that the operator deploys. The operator reads only
          the object named default in its namespace.
        properties:
          apiVersion:
            description: Version of the schema of this object.
            type: string
          kind:
            description: Kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: Desired state of the operator's components.
            properties:
              configDaemonEnvVars:
                additionalProperties:
                  type: string
                description: Additional environment variables for the container of the config daemon.
                type: object
              configDaemonNodeSelector:
                additionalProperties:
                  type: string
                description: |-
                  Labels of the nodes on which config daemon and device plugin run. Default: Linux nodes with the label
                  node-role.kubernetes.io/worker, or all Linux nodes if no node has it.
                type: object
              configurationMode:
                description: |-
                  The mode of the config daemon. It configures a node in its pod (daemon, the default), or also in systemd services of the host
                  (systemd).
                enum:
                - daemon
                - systemd
                type: string
              disableDrain:
                description: >-
                  If true, the config daemon changes NICs without a drain, which can interrupt
                  pods that use virtual functions.
                type: boolean
              disablePlugins:
                description: Disabled vendor plugins of the config daemon.
                items:
                  enum:
                  - mellanox
                  type: string
                type: array
              enableInjector:
                description: Enables the webhook that injects network resources into pods.
                type: boolean
              enableOperatorWebhook:
                description: >-
                  Enables the webhooks that set defaults in the custom resources of this group
                  and validate them.
                type: boolean
              enableOvsOffload:
                description: Not used. The field exists for old objects.
                type: boolean
              featureGates:
                additionalProperties:
                  type: boolean
                description: Feature gates by name. Other feature gates have their defaults.
                type: object
              logLevel:
                description: "Verbosity of the logs: 0 is info, 1 debug, 2 trace."
                maximum: 2
                minimum: 0
                type: integer
              useCDI:
                description: If true, the device plugin uses the Container Device Interface.
                type: boolean
            type: object
          status:
            description: Observed state of the operator's components.
            properties:
              conditions:
                description: The latest observations of the operator's state.
                items:
                  description: One aspect of the state of an object.
                  properties:
                    lastTransitionTime:
                      description: Time of the last change of the status.
                      format: date-time
                      type: string
                    message:
                      description: Explanation of the last change. Can be empty.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: Generation of the object that the condition describes.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: Reason for the last change, as one word in CamelCase.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: "Status of the condition: True, False or Unknown."
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: Type of the condition, in CamelCase.
                      maxLength: 316
                      pattern: >-
                        ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - type
                  - status
                  - reason
                  - message
                  - lastTransitionTime
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              injector:
                description: Not used. The field exists for old objects.
                type: string
              operatorWebhook:
                description: Not used. The field exists for old objects.
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
