{{- include "sriov-operator.readValues" . -}}
{{- $certificates := .Values.operator.admissionControllers.certificates }}
{{- $hasJob := and .Values.cleanup.enabled (eq (include "sriov-operator.certificateMode" .) "cert-manager") $certificates.certManager.generateSelfSigned }}
{{- $name := include "sriov-operator.secretCleanupName" . }}
{{- include "sriov-operator.cleanupAccount" (dict "root" . "name" $name "hook" "post-delete" "hasJob" $hasJob) }}
{{- if $hasJob }}
{{- $secrets := list $certificates.secretNames.operator $certificates.secretNames.injector "sriov-operator-cert-manager-ca" }}
{{- /*
cert-manager keeps the Secrets of deleted Certificates. This hook deletes the Secrets of the
Certificates of the chart. It runs after Helm has deleted the Certificates, because cert-manager
would create the Secrets again.
*/}}
{{- range $kind := list "Role" "RoleBinding" "Job" }}
---
apiVersion: {{ eq $kind "Job" | ternary "batch/v1" "rbac.authorization.k8s.io/v1" }}
kind: {{ $kind }}
metadata:
  name: {{ $name | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: post-delete
    helm.sh/hook-weight: {{ eq $kind "Job" | ternary "1" "0" | quote }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
{{- if eq $kind "Role" }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: {{ $secrets | toJson }}
    verbs: [get, delete]
  {{- include "sriov-operator.ownJobRules" (dict "root" $ "name" $name) | nindent 2 }}
{{- else if eq $kind "RoleBinding" }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name | quote }}
subjects:
  {{- include "sriov-operator.subject" (dict "root" $ "name" $name) | nindent 2 }}
{{- else }}
spec:
  {{- include "sriov-operator.cleanupLimits" $ | nindent 2 }}
  template:
    metadata:
      {{- include "sriov-operator.cleanupPodMetadata" $ | nindent 6 }}
    spec:
      serviceAccountName: {{ $name | quote }}
      restartPolicy: Never
      securityContext:
        {{- include "sriov-operator.podSecurity" $ | nindent 8 }}
      {{- with include "sriov-operator.pullSecrets" $ }}
      {{- . | nindent 6 }}
      {{- end }}
      {{- include "sriov-operator.jobPlacement" $ | trim | nindent 6 }}
      containers:
        - name: cleanup
          image: {{ include "sriov-operator.image" $ | quote }}
          imagePullPolicy: {{ $.Values.imagePullPolicy }}
          args:
            - cleanup
            - --namespace={{ $.Release.Namespace }}
            - --cert-manager-secrets={{ join "," $secrets }}
          env:
            - name: CLEANUP_DEPLOYMENT_NAME
              value: {{ include "sriov-operator.fullname" $ | quote }}
            - name: CLEANUP_JOB_NAME
              value: {{ $name | quote }}
          # A ResourceQuota that admits the replicas must admit this pod too.
          resources:
            {{- toYaml $.Values.operator.resources | nindent 12 }}
          securityContext:
            {{- include "sriov-operator.containerSecurity" $ | nindent 12 }}
{{- end }}
{{- end }}
{{- include "sriov-operator.cleanupEgress" (dict "root" . "name" $name "hook" "post-delete") }}
{{- end }}
