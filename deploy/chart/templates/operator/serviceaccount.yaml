{{- include "sriov-operator.readValues" . -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "sriov-operator.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
{{- with include "sriov-operator.pullSecrets" . }}
{{ . }}
{{- end }}
