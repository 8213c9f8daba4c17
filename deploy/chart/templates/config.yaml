{{- include "sriov-operator.readValues" . -}}
{{- if .Values.sriovOperatorConfig.deploy }}
{{- $config := .Values.sriovOperatorConfig }}
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovOperatorConfig
metadata:
  name: default
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  enableInjector: {{ $config.enableInjector }}
  enableOperatorWebhook: {{ $config.enableOperatorWebhook }}
  logLevel: {{ $config.logLevel }}
  disableDrain: {{ $config.disableDrain }}
  configurationMode: {{ $config.configurationMode }}
  {{- with $config.configDaemonNodeSelector }}
  configDaemonNodeSelector:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $config.disablePlugins }}
  disablePlugins:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- $gates := deepCopy ($config.featureGates | default dict) }}
  {{- if dig "resourceUse" "enabled" false .Values.monitoring }}
  {{- $_ := set $gates "resourceUseMetrics" true }}
  {{- end }}
  {{- if and (include "sriov-operator.hasDra" .) (not (hasKey $gates "draPools")) }}
  {{- $_ := set $gates "draPools" true }}
  {{- end }}
  {{- with $gates }}
  featureGates:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $config.configDaemonEnvVars }}
  configDaemonEnvVars:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
