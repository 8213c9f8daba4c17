{{- include "sriov-operator.readValues" . -}}
{{- if and .Values.networkPolicy.enabled (not .Values.operator.hostNetwork) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "sriov-operator.fullname" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: sriov-operator
  policyTypes:
    - Ingress
    {{- if .Values.networkPolicy.apiServerPorts }}
    - Egress
    {{- end }}
  # No rule for the probes: a NetworkPolicy never blocks the node on which the pod runs, and the kubelet probes from there.
  # The ports are numbers, because OVN-Kubernetes does not support names.
  ingress:
    - ports:
        {{- $live := lookup "apps/v1" "Deployment" .Release.Namespace (include "sriov-operator.fullname" .) }}
        {{- range include "sriov-operator.openWebhookPorts" (list . $live) | splitList " " }}
        - port: {{ . }}
          protocol: TCP
        {{- end }}
      {{- with .Values.networkPolicy.webhookClients }}
      from:
        {{- toYaml . | nindent 8 }}
        # The operator calls a webhook through its Service before it registers it.
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: sriov-operator
      {{- end }}
    {{- if .Values.networkPolicy.metricsClients }}
    {{- if include "sriov-operator.metricsPort" . }}
    - ports:
        - port: {{ include "sriov-operator.metricsPort" . }}
          protocol: TCP
      from:
        {{- toYaml $.Values.networkPolicy.metricsClients | nindent 8 }}
    {{- end }}
    {{- end }}
  {{- with .Values.networkPolicy.apiServerPorts }}
  egress:
    # The API server is called by address, so there is no DNS to allow.
    - ports:
        {{- range . }}
        - port: {{ . }}
          protocol: TCP
        {{- end }}
    # The webhooks, which the operator calls before it registers them.
    - to:
        - podSelector: {}
  {{- end }}
{{- end }}
