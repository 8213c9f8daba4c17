{% if init_image %}
# The init container marks its own pod, and waits until the config daemon removes the mark.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sriov-device-plugin-pod-access
  namespace: {{ namespace }}
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch, update, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: sriov-device-plugin-pod-access
  namespace: {{ namespace }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: sriov-device-plugin-pod-access
subjects:
  - kind: ServiceAccount
    name: sriov-device-plugin
    namespace: {{ namespace }}
{% endif %}
