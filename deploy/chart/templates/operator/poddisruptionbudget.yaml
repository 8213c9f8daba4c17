{{- include "sriov-operator.readValues" . -}}
{{- if gt (int .Values.operator.replicas) 1 }}
# A drain evicts one replica at a time. The operator drains nodes itself.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "sriov-operator.fullname" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  # A replica that is not ready does not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: sriov-operator
{{- end }}
