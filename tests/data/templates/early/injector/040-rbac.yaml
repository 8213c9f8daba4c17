{% if dedicated %}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: network-resources-injector
  namespace: {{ namespace }}
rules:
  # Its serving pair and its switches, and nothing else of their kinds; the config for the log level.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ dedicated.secret_name }}]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [nri-control-switches]
    verbs: [get, list, watch]
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovoperatorconfigs]
    verbs: [get, list, watch]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: network-resources-injector
  namespace: {{ namespace }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: network-resources-injector
subjects:
  - kind: ServiceAccount
    name: network-resources-injector-sa
    namespace: {{ namespace }}
{% endif %}
