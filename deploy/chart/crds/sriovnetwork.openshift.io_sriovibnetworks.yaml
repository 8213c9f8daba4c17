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
