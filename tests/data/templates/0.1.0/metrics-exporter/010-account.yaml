apiVersion: v1
kind: ServiceAccount
metadata:
  name: metrics-exporter-sa
  namespace: {{ namespace }}
---
{% if openshift %}
# The pods are privileged. The role is part of the installation.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: sriov-operator-metrics-exporter
  namespace: {{ namespace }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: sriov-operator-metrics-exporter
subjects:
  - kind: ServiceAccount
    name: metrics-exporter-sa
    namespace: {{ namespace }}
---
{% endif %}
# The proxy asks the API server for the identity and the rights of a client.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: sriov-operator-metrics-exporter
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:auth-delegator
subjects:
  - kind: ServiceAccount
    name: metrics-exporter-sa
    namespace: {{ namespace }}
