{{- include "sriov-operator.readValues" . -}}
{{- $name := include "sriov-operator.cleanupName" . }}
{{- include "sriov-operator.cleanupAccount" (dict "root" . "name" $name "hook" "pre-delete" "hasJob" .Values.cleanup.enabled) }}
{{- if .Values.cleanup.enabled }}
---
# The account of the cleanup has the roles of the operator, because the operator may be deleted
# already, and some permissions that the operator does not need.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
  annotations:
    {{- include "sriov-operator.cleanupHook" . | nindent 4 }}
rules:
  # The cleanup deletes the config first.
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovoperatorconfigs]
    verbs: [delete]
  # The cleanup deletes the Lease when no operator holds it.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [sriov-operator]
    verbs: [delete]
  {{- include "sriov-operator.ownJobRules" (dict "root" . "name" (include "sriov-operator.cleanupJobName" .)) | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
  annotations:
    {{- include "sriov-operator.cleanupHook" . | nindent 4 }}
rules:
  # The cleanup removes the finalizers of the operator. Networks are in any namespace.
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworks, sriovibnetworks, ovsnetworks, sriovnetworkpoolconfigs]
    verbs: [get, list, patch]
{{- range $role := list (include "sriov-operator.fullname" .) $name }}
{{- range $kind := list "Role" "ClusterRole" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  name: {{ $name }}{{ if ne $role $name }}-as-operator{{ end }}
  {{- if eq $kind "Role" }}
  namespace: {{ $.Release.Namespace | quote }}
  {{- end }}
  labels:
    app.kubernetes.io/name: sriov-operator-cleanup
    app.kubernetes.io/instance: {{ $.Release.Name | quote }}
  annotations:
    {{- include "sriov-operator.cleanupHook" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ $role | quote }}
subjects:
  {{- include "sriov-operator.subject" (dict "root" $ "name" $name) | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
