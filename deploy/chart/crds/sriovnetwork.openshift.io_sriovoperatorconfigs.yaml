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
