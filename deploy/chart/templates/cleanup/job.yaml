{{- include "sriov-operator.readValues" . -}}
{{- if .Values.cleanup.enabled }}
# Deletes the deployed components while the operator still runs, because Helm deletes the operator and its config together.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "sriov-operator.cleanupJobName" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-delete
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
spec:
  {{- include "sriov-operator.cleanupLimits" . | nindent 2 }}
  template:
    metadata:
      {{- include "sriov-operator.cleanupPodMetadata" . | nindent 6 }}
    spec:
      serviceAccountName: {{ include "sriov-operator.cleanupName" . | quote }}
      restartPolicy: Never
      securityContext:
        {{- include "sriov-operator.podSecurity" . | nindent 8 }}
      {{- with include "sriov-operator.pullSecrets" . }}
      {{- . | nindent 6 }}
      {{- end }}
      {{- include "sriov-operator.jobPlacement" . | trim | nindent 6 }}
      containers:
        - name: cleanup
          image: {{ include "sriov-operator.image" . | quote }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          args:
            - cleanup
            - --namespace={{ .Release.Namespace }}
            - --timeout={{ .Values.cleanup.timeout }}
          env:
            - name: CLEANUP_DEPLOYMENT_NAME
              value: {{ include "sriov-operator.fullname" $ | quote }}
            - name: CLEANUP_JOB_NAME
              value: {{ include "sriov-operator.cleanupJobName" . | quote }}
          {{- with .Values.operator.admissionControllers.certificates.secretNames }}
            - name: ADMISSION_CONTROLLERS_CERTIFICATES_OPERATOR_SECRET_NAME
              value: {{ .operator | quote }}
            - name: ADMISSION_CONTROLLERS_CERTIFICATES_INJECTOR_SECRET_NAME
              value: {{ .injector | quote }}
            - name: METRICS_EXPORTER_SECRET_NAME
              value: {{ $.Values.operator.metricsExporter.certificates.secretName | quote }}
          {{- end }}
          # A ResourceQuota that admits the replicas must admit this pod too.
          resources:
            {{- toYaml .Values.operator.resources | nindent 12 }}
          securityContext:
            {{- include "sriov-operator.containerSecurity" . | nindent 12 }}
{{- include "sriov-operator.cleanupEgress" (dict "root" . "name" (include "sriov-operator.cleanupName" .) "hook" "pre-delete") }}
{{- end }}
