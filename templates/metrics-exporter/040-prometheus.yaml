{% if settings.metrics_exporter.prometheus_operator %}
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: sriov-operator-prometheus
  namespace: {{ namespace }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: sriov-operator-prometheus
subjects:
  - kind: ServiceAccount
    name: {{ settings.metrics_exporter.prometheus_service_account }}
    namespace: {{ settings.metrics_exporter.prometheus_namespace }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: sriov-network-metrics-exporter
  namespace: {{ namespace }}
  labels: {{ settings.metrics_exporter.service_monitor_labels }}
spec:
  endpoints:
    - port: sriov-network-metrics
      interval: 30s
      scheme: https
      honorLabels: true
      # Each node receives this token, so its account has no role. The installation has both.
      authorization:
        credentials:
          name: metrics-exporter-reader-token
          key: token
      # Removes the labels of the exporter's own pod, so that the metrics keep the labels that the exporter sets.
      relabelings:
        - action: replace
          # Discovery by Endpoints and by EndpointSlices both set this label.
          sourceLabels: [__meta_kubernetes_pod_node_name]
          targetLabel: node
        - action: labeldrop
          regex: pod
        - action: labeldrop
          regex: container
        - action: labeldrop
          regex: namespace
      tlsConfig:
        serverName: {{ "sriov-network-metrics-exporter-service." ~ namespace ~ ".svc" }}
        ca:
          {% if certificate_mode == "service-ca" %}
          # OpenShift creates this ConfigMap in each namespace.
          configMap:
            name: openshift-service-ca.crt
            key: service-ca.crt
          {% else %}
          secret:
            name: {{ settings.metrics_exporter.secret_name }}
            key: ca.crt
          {% endif %}
        insecureSkipVerify: false
  namespaceSelector:
    matchNames: [{{ namespace }}]
  selector:
    matchLabels:
      name: sriov-network-metrics-exporter-service
{% endif %}
