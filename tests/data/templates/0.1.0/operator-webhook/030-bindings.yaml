{% if dedicated %}
# The roles are part of the installation.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: sriov-operator-webhook
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: sriov-operator-webhook
subjects:
  - kind: ServiceAccount
    name: operator-webhook-sa
    namespace: {{ namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: sriov-operator-webhook
  namespace: {{ namespace }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: sriov-operator-webhook
subjects:
  - kind: ServiceAccount
    name: operator-webhook-sa
    namespace: {{ namespace }}
{% endif %}
