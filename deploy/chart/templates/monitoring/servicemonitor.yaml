{{- include "sriov-operator.readValues" . -}}
{{- if .Values.monitoring.serviceMonitor.enabled }}
{{- $port := include "sriov-operator.metricsPort" . }}
{{- if not $port }}
{{- fail "monitoring.serviceMonitor.enabled is true, but operator.metricsBindAddress turns the metrics off" }}
{{- end }}
# The operator compares the token of this account with that of a scrape. The account needs no role.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: sriov-operator-metrics-reader
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
{{- with include "sriov-operator.pullSecrets" . }}
{{ . }}
{{- end }}
---
# Kubernetes adds the token, so that each rendering of the chart gives the same object.
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: sriov-operator-metrics-token
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
  annotations:
    kubernetes.io/service-account.name: sriov-operator-metrics-reader
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "sriov-operator.fullname" . | trunc 55 | trimSuffix "-" }}-metrics
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
    app.kubernetes.io/component: metrics
spec:
  clusterIP: None
  # Prometheus also reads the metrics of replicas that are not ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: sriov-operator
  ports:
    - name: metrics
      port: {{ $port }}
      targetPort: metrics
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "sriov-operator.fullname" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
    {{- with .Values.monitoring.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/instance: {{ .Release.Name | quote }}
      app.kubernetes.io/component: metrics
  namespaceSelector:
    matchNames: [{{ .Release.Namespace | quote }}]
  endpoints:
    - port: metrics
      interval: {{ .Values.monitoring.serviceMonitor.interval }}
      # Only with this token do the metrics name the objects that have a problem.
      authorization:
        credentials:
          name: sriov-operator-metrics-token
          key: token
{{- with .Values.operator.metricsExporter.prometheusOperator }}
{{- if and .serviceAccount .namespace }}
---
# kube-prometheus and OpenShift give Prometheus permissions only in single namespaces.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "sriov-operator.fullname" $ | trunc 55 | trimSuffix "-" }}-metrics
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: sriov-operator-prometheus
subjects:
  - kind: ServiceAccount
    name: {{ .serviceAccount | quote }}
    namespace: {{ .namespace | quote }}
{{- end }}
{{- end }}
{{- end }}
