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
