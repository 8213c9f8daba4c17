# Contains every field, because the operator repairs only the fields that it applies.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: network-resources-injector-config
  annotations: {{ configuration_annotations }}
webhooks:
  - name: network-resources-injector-config.k8s.io
    admissionReviewVersions: [v1]
    clientConfig:
      caBundle: {{ mutating.ca_bundle }}
      service:
        name: network-resources-injector-service
        namespace: {{ namespace }}
        path: /mutate
        port: 443
    failurePolicy: {{ mutating.failure_policy }}
    matchConditions: {{ match_conditions }}
    matchPolicy: Equivalent
    # Pods of the operator and of the system start without the injector.
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values: {{ exempt_namespaces }}
    objectSelector: {}
    # A webhook that comes later may add the annotation.
    reinvocationPolicy: IfNeeded
    rules:
      - apiGroups: ["apps", ""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods]
        scope: "*"
    sideEffects: None
    timeoutSeconds: {{ settings.injector_webhook.timeout_seconds }}
  # Matches only the dry run that tests if the API server reaches this webhook.
  - name: dry-run.injector.sriovnetwork.openshift.io
    admissionReviewVersions: [v1]
    clientConfig:
      caBundle: {{ mutating.ca_bundle }}
      service:
        name: network-resources-injector-service
        namespace: {{ namespace }}
        path: /mutate
        port: 443
    failurePolicy: Fail
    matchConditions:
      - name: dry-run
        expression: has(request.dryRun) && request.dryRun
    matchPolicy: Equivalent
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ namespace }}
    objectSelector:
      matchLabels:
        sriovnetwork.openshift.io/webhook-test: injector
    reinvocationPolicy: Never
    rules:
      - apiGroups: [sriovnetwork.openshift.io]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [sriovoperatorconfigs]
        scope: "*"
    sideEffects: None
    timeoutSeconds: 5
