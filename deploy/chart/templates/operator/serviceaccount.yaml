{{- include "sriov-operator.readValues" . -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "sriov-operator.fullname" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
{{- with include "sriov-operator.pullSecrets" . }}
{{ . }}
{{- end }}
