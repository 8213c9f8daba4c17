apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: sriov-operator-webhook-config
  annotations: {{ configuration_annotations }}
webhooks:
  - name: operator-webhook.sriovnetwork.openshift.io
    admissionReviewVersions: [v1]
    clientConfig:
      caBundle: {{ validating.ca_bundle }}
      service:
        name: operator-webhook-service
        namespace: {{ namespace }}
        path: /validating-custom-resource
        port: 443
    failurePolicy: {{ validating.failure_policy }}
    matchConditions: {{ main_conditions }}
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    rules:
      {% for resource in [
        "sriovnetworknodepolicies", "sriovoperatorconfigs", "sriovnetworkpoolconfigs",
        "sriovnetworks", "sriovibnetworks", "ovsnetworks",
      ] %}
      - apiGroups: [sriovnetwork.openshift.io]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [{{ resource }}]
        scope: "*"
      {% endfor %}
    sideEffects: None
    timeoutSeconds: 10
  # Only warns about the effects of a deletion. Without a server, the deletion continues after the timeout.
  - name: deletions.operator-webhook.sriovnetwork.openshift.io
    admissionReviewVersions: [v1]
    clientConfig:
      caBundle: {{ validating.ca_bundle }}
      service:
        name: operator-webhook-service
        namespace: {{ namespace }}
        path: /validating-custom-resource
        port: 443
    failurePolicy: Ignore
    matchPolicy: Equivalent
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ namespace }}
    objectSelector: {}
    rules:
      - apiGroups: [sriovnetwork.openshift.io]
        apiVersions: [v1]
        operations: [DELETE]
        resources: [sriovnetworknodepolicies, sriovnetworkpoolconfigs, sriovoperatorconfigs]
        scope: "*"
    sideEffects: None
    timeoutSeconds: 2
  # Matches only the dry run that tests if the API server reaches this webhook.
  - name: dry-run.validating.sriovnetwork.openshift.io
    admissionReviewVersions: [v1]
    clientConfig:
      caBundle: {{ validating.ca_bundle }}
      service:
        name: operator-webhook-service
        namespace: {{ namespace }}
        path: /validating-custom-resource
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
        sriovnetwork.openshift.io/webhook-test: validating
    rules:
      - apiGroups: [sriovnetwork.openshift.io]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [sriovoperatorconfigs]
        scope: "*"
    sideEffects: None
    timeoutSeconds: 5
  # Reviews the update that turns this webhook off. Without a server, the update continues after the timeout.
  - name: turn-off.operator-webhook.sriovnetwork.openshift.io
    admissionReviewVersions: [v1]
    clientConfig:
      caBundle: {{ validating.ca_bundle }}
      service:
        name: operator-webhook-service
        namespace: {{ namespace }}
        path: /validating-custom-resource
        port: 443
    failurePolicy: Ignore
    matchConditions: {{ turn_off_conditions }}
    matchPolicy: Equivalent
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ namespace }}
    objectSelector: {}
    rules:
      - apiGroups: [sriovnetwork.openshift.io]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [sriovoperatorconfigs]
        scope: "*"
    sideEffects: None
    timeoutSeconds: 5
