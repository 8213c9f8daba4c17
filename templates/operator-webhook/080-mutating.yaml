# Contains every field, because the operator repairs only the fields that it applies.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: sriov-operator-webhook-config
  annotations: {{ configuration_annotations }}
webhooks:
  - name: operator-webhook.sriovnetwork.openshift.io
    admissionReviewVersions: [v1]
    clientConfig:
      caBundle: {{ mutating.ca_bundle }}
      service:
        name: operator-webhook-service
        namespace: {{ namespace }}
        path: /mutating-custom-resource
        port: 443
    failurePolicy: {{ mutating.failure_policy }}
    matchConditions: {{ match_conditions }}
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    reinvocationPolicy: Never
    rules:
      - apiGroups: [sriovnetwork.openshift.io]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [sriovnetworknodepolicies]
        scope: "*"
    sideEffects: None
    timeoutSeconds: 10
  # Matches only the dry run that tests if the API server reaches this webhook.
  - name: dry-run.defaulting.sriovnetwork.openshift.io
    admissionReviewVersions: [v1]
    clientConfig:
      caBundle: {{ mutating.ca_bundle }}
      service:
        name: operator-webhook-service
        namespace: {{ namespace }}
        path: /mutating-custom-resource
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
        sriovnetwork.openshift.io/webhook-test: defaulting
    reinvocationPolicy: Never
    rules:
      - apiGroups: [sriovnetwork.openshift.io]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [sriovoperatorconfigs]
        scope: "*"
    sideEffects: None
    timeoutSeconds: 5
