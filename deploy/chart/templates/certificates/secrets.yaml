{{- include "sriov-operator.readValues" . -}}
{{- $certificates := .Values.operator.admissionControllers.certificates }}
{{- if eq (include "sriov-operator.certificateMode" .) "provided" }}
{{- range $name := list "operator" "injector" }}
{{- $certificate := index $certificates.custom $name }}
{{- if $certificate.tlsCrt }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ index $certificates.secretNames $name | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" $ | nindent 4 }}
# The type is that of the upstream chart, because the type of a Secret cannot change.
type: Opaque
data:
  ca.crt: {{ $certificate.caCrt | b64enc }}
  tls.crt: {{ $certificate.tlsCrt | b64enc }}
  tls.key: {{ $certificate.tlsKey | b64enc }}
{{- end }}
{{- end }}
{{- end }}
