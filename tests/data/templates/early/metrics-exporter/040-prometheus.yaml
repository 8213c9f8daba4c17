{% if prometheus %}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: prometheus-k8s
  namespace: {{ namespace }}
rules:
  - apiGroups: [""]
    resources: [services, endpoints, pods]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: prometheus-k8s
  namespace: {{ namespace }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: prometheus-k8s
subjects:
  - kind: ServiceAccount
    name: {{ prometheus.service_account }}
    namespace: {{ prometheus.namespace }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: sriov-network-metrics-exporter
  namespace: {{ namespace }}
spec:
  endpoints:
    - port: sriov-network-metrics
      interval: 30s
      scheme: https
      honorLabels: true
      bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
      # What pod, container and namespace are, the exporter says: those of the exporter itself must not win.
      relabelings:
        - action: replace
          sourceLabels: [__meta_kubernetes_endpoint_node_name]
          targetLabel: node
        - action: labeldrop
          regex: pod
        - action: labeldrop
          regex: container
        - action: labeldrop
          regex: namespace
      tlsConfig:
        serverName: {{ "sriov-network-metrics-exporter-service." ~ namespace ~ ".svc" }}
        caFile: /etc/prometheus/configmaps/serving-certs-ca-bundle/service-ca.crt
        insecureSkipVerify: false
  namespaceSelector:
    matchNames: [{{ namespace }}]
  selector:
    matchLabels:
      name: sriov-network-metrics-exporter-service
{% endif %}
