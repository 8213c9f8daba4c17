{{- include "sriov-operator.readValues" . -}}
{{- range .Values.extraDeploy }}
---
{{- $text := ternary (toString .) (toYaml .) (kindIs "string" .) }}
{{- if include "sriov-operator.isTemplate" (list $ .) }}
{{ tpl $text $ }}
{{- else }}
{{ $text }}
{{- end }}
{{- end }}
