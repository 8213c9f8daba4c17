{{- include "sriov-operator.readValues" . -}}
{{- $environment := merge (deepCopy .Values.operator.extraEnv) (include "sriov-operator.environment" . | fromYaml) }}
{{- if eq (toString $environment.METRICS_EXPORTER_PROMETHEUS_OPERATOR_ENABLED | lower) "true" }}
# Prometheus sends the token of this account to the metrics exporter on each node. Do not give the
# account a role, because the proxy of the exporter authorizes it by its name.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: metrics-exporter-reader
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
{{- with include "sriov-operator.pullSecrets" . }}
{{ . }}
{{- end }}
---
# Kubernetes adds the token. It deletes the Secret if the account does not exist yet.
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: metrics-exporter-reader-token
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
  annotations:
    kubernetes.io/service-account.name: metrics-exporter-reader
{{- end }}
