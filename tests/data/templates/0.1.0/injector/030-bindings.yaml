{% if dedicated %}
# The roles are part of the installation.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: sriov-operator-injector
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: sriov-operator-injector
subjects:
  - kind: ServiceAccount
    name: network-resources-injector-sa
    namespace: {{ namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: sriov-operator-injector
  namespace: {{ namespace }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: sriov-operator-injector
subjects:
  - kind: ServiceAccount
    name: network-resources-injector-sa
    namespace: {{ namespace }}
{% endif %}
