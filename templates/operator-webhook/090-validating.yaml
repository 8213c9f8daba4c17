{# Only the entries for the operator's namespace may have the private path, because the API server prints the path in its errors. #}
{% set path = private_path or "/validating-custom-resource" %}
{% set resources = [
  "sriovnetworknodepolicies", "sriovoperatorconfigs", "sriovnetworkpoolconfigs",
  "sriovnetworks", "sriovibnetworks", "ovsnetworks",
] %}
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
        path: {{ path }}
        port: 443
    failurePolicy: {{ validating.failure_policy }}
    matchConditions: {{ main_conditions }}
    matchPolicy: Equivalent
    {% if private_path %}
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ namespace }}
    {% else %}
    # During an upgrade, the entry for other namespaces may still wait for its caBundle.
    namespaceSelector: {}
    {% endif %}
    objectSelector: {}
    rules:
      - apiGroups: [sriovnetwork.openshift.io]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: {{ resources }}
        scope: "*"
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
        path: {{ path }}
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
        path: {{ path }}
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
  # The answers on the plain path tell nothing about nodes, policies or pools.
  - name: other-namespaces.operator-webhook.sriovnetwork.openshift.io
    admissionReviewVersions: [v1]
    clientConfig:
      caBundle: {{ validating.ca_bundle }}
      service:
        name: operator-webhook-service
        namespace: {{ namespace }}
        path: /validating-custom-resource
        port: 443
    failurePolicy: {{ validating.failure_policy }}
    matchConditions: {{ match_conditions }}
    matchPolicy: Equivalent
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values: [{{ namespace }}]
    objectSelector: {}
    rules:
      - apiGroups: [sriovnetwork.openshift.io]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: {{ resources }}
        scope: "*"
    sideEffects: None
    timeoutSeconds: 10
