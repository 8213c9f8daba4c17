{% if dedicated %}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: operator-webhook
  namespace: {{ namespace }}
rules:
  # Its serving pair and the list of network cards, and nothing else of their kinds.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ dedicated.secret_name }}]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [supported-nic-ids]
    verbs: [get, list, watch]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: operator-webhook
  namespace: {{ namespace }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: operator-webhook
subjects:
  - kind: ServiceAccount
    name: operator-webhook-sa
    namespace: {{ namespace }}
{% endif %}
