{{- include "sriov-operator.readValues" . -}}
# The chart creates the account of the config daemon, because the operator must not give rights on nodes.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: sriov-network-config-daemon
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
{{- with include "sriov-operator.pullSecrets" . }}
{{ . }}
{{- end }}
