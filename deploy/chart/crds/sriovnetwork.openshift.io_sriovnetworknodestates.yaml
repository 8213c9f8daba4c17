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
