{{/*
Not empty if an entry of extraDeploy is a template for Helm. Takes the context and the entry.

An object can also contain the templates of another program, which Helm would reject or empty. So it counts as a template only if an action
uses Helm's data or functions, or escapes braces, and no action uses the variables of a Prometheus alert.
*/}}
{{- define "sriov-operator.isTemplate" -}}
{{- $mode := (first .).Values.extraDeployTemplates | default "auto" -}}
{{- $entry := last . -}}
{{- if eq $mode "auto" -}}
{{- $text := toYaml $entry -}}
{{- $data := "\\{\\{([^}]*[-\\s($])?\\.(Release|Values|Chart|Capabilities|Template|Files)\\b" -}}
{{- $function := "\\{\\{-?\\s*((include|tpl|lookup|required|uuidv4|rand[A-Z]\\w+)\\b|template\\s+\"sriov-)" -}}
{{- $escape := "\\{\\{-?\\s*((print|printf)\\s+)?[\"`][^\"`]*(\\{\\{|\\}\\})" -}}
{{- $withoutLiterals := regexReplaceAll "\\{\\{-?\\s*((print|printf)\\s+)?(`[^`]*`|\"(\\\\.|[^\"\\\\])*\")" $text "" -}}
{{- $variables := "\\$(labels|value|values|externalLabels|externalURL)\\b" -}}
{{- $isAlert := and (regexMatch (print "\\{\\{[^}]*" $variables) $withoutLiterals) (not (regexMatch (print $variables "\\s*:=") $text)) -}}
{{- if or (kindIs "string" $entry) (and (regexMatch (join "|" (list $data $function $escape)) $text) (not $isAlert)) }}true{{ end -}}
{{- else if eq $mode "always" -}}
true
{{- end -}}
{{- end -}}

{{/* The templates in extraDeploy can call the helpers of the upstream chart by these names. */}}
{{- define "sriov-network-operator.fullname" -}}
{{- include "sriov-operator.fullname" . -}}
{{- end -}}

{{- define "sriov-network-operator.name" -}}
{{- coalesce .Values.operator.nameOverride .Values.nameOverride "sriov-network-operator" | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{- define "sriov-network-operator.chart" -}}
{{- print .Chart.Name "-" (replace "+" "_" .Chart.Version) | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{- define "sriov-network-operator.selectorLabels" -}}
{{- dict "app.kubernetes.io/name" (include "sriov-network-operator.name" .) "app.kubernetes.io/instance" .Release.Name | toYaml -}}
{{- end -}}

{{- define "sriov-network-operator.labels" -}}
{{- $labels := dict "helm.sh/chart" (include "sriov-network-operator.chart" .) "app.kubernetes.io/version" .Chart.AppVersion "app.kubernetes.io/managed-by" .Release.Service -}}
{{- include "sriov-network-operator.selectorLabels" . | fromYaml | merge $labels | toYaml -}}
{{- end -}}
