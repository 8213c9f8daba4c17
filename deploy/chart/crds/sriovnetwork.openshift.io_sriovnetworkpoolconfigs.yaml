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
