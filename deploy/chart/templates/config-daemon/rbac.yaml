{{- include "sriov-operator.readValues" . -}}
# The rights that the config daemon uses, from version 1.5 on.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: sriov-network-config-daemon
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
rules:
  # The provider of its node, and the annotation that requests a drain.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, patch]
  {{- if eq .Values.operator.clusterType "openshift" }}
  # The topology of the control plane.
  - apiGroups: [config.openshift.io]
    resources: [infrastructures]
    resourceNames: [cluster]
    verbs: [get]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: sriov-network-config-daemon
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: sriov-network-config-daemon
subjects:
  {{- include "sriov-operator.subject" (dict "root" . "name" "sriov-network-config-daemon") | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sriov-network-config-daemon
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
rules:
  # The daemon restarts the device plugin of its node, and removes the annotation that keeps it waiting.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, delete, patch]
  # The daemon reads the spec of its node state, and writes the status and the annotation that requests a drain.
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworknodestates]
    verbs: [get, list, watch, patch]
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworknodestates/status]
    verbs: [patch, update]
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovoperatorconfigs]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [supported-nic-ids]
    verbs: [get]
  # The config daemon 1.7 uses the second group, and earlier ones use the first.
  - apiGroups: ["", events.k8s.io]
    resources: [events]
    verbs: [create, patch]
  {{- if eq .Values.operator.clusterType "openshift" }}
  {{- include "sriov-operator.privilegedPods" . | nindent 2 }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: sriov-network-config-daemon
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: sriov-network-config-daemon
subjects:
  {{- include "sriov-operator.subject" (dict "root" . "name" "sriov-network-config-daemon") | nindent 2 }}
