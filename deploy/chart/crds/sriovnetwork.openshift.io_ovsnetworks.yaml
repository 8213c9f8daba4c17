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
