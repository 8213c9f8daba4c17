{{- include "sriov-operator.readValues" . -}}
{{- if include "sriov-operator.hasDra" . }}
# The DRA driver has the ServiceAccount of the device plugin, because it runs the same init container.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: sriov-operator-dra-driver
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
rules:
  - apiGroups: [resource.k8s.io]
    resources: [resourceslices]
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [resource.k8s.io]
    resources: [resourceclaims]
    verbs: [get]
  - apiGroups: [resource.k8s.io]
    resources: [resourceclaims/status]
    verbs: [get, update, patch]
  - apiGroups: [resource.k8s.io]
    resources: [resourceclaims/driver]
    verbs: ["associated-node:update"]
  - apiGroups: [k8s.cni.cncf.io]
    resources: [network-attachment-definitions]
    verbs: [get]
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch]
  - apiGroups: [sriovnetwork.k8snetworkplumbingwg.io]
    resources: [deviceattributes, sriovresourcepolicies]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: sriov-operator-dra-driver
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: sriov-operator-dra-driver
subjects:
  {{- include "sriov-operator.subject" (dict "root" . "name" "sriov-device-plugin") | nindent 2 }}
{{- end }}
