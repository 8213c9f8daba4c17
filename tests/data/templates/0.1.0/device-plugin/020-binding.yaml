{% if openshift or gates.blockDevicePluginUntilConfigured %}
# The role is part of the installation: on OpenShift the pods are privileged, and the init container annotates its own pod.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: sriov-operator-device-plugin
  namespace: {{ namespace }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: sriov-operator-device-plugin
subjects:
  - kind: ServiceAccount
    name: sriov-device-plugin
    namespace: {{ namespace }}
{% endif %}
