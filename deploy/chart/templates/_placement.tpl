{{/*
The node selector and the tolerations of the operator's pods, as a YAML mapping. A node has the token of its pods, and a compromised node can make the scheduler prefer it.
So the default requires the control plane. It needs two such nodes, because the PodDisruptionBudget would block the drain of a single one.
In the host network, each replica needs its own node.
If the cluster has one node, the pods tolerate its cordon, because the PodDisruptionBudget waits for the successor of an evicted replica.
With "helm template", the lookup finds nothing.
*/}}
{{- define "sriov-operator.placement" -}}
{{- $selector := .Values.operator.nodeSelector | default dict -}}
{{- $tolerations := .Values.operator.tolerations | default list -}}
{{- $required := dig "nodeAffinity" "requiredDuringSchedulingIgnoredDuringExecution" nil (.Values.operator.affinity | default dict) -}}
{{- if not (or $selector $required) -}}
{{- $label := "node-role.kubernetes.io/control-plane" -}}
{{- $needed := max 2 (ternary .Values.operator.replicas 0 .Values.operator.hostNetwork) -}}
{{- $live := dig "spec" "template" "spec" "nodeSelector" dict (lookup "apps/v1" "Deployment" .Release.Namespace (include "sriov-operator.fullname" .)) -}}
{{- $counts := dict -}}
{{- $schedulable := dict -}}
{{- $nodes := (lookup "v1" "Node" "" "").items | default list -}}
{{- if eq (len $nodes) 1 -}}
{{- $tolerations = append $tolerations (dict "key" "node.kubernetes.io/unschedulable" "operator" "Exists" "effect" "NoSchedule") | uniq -}}
{{- end -}}
{{- range $nodes -}}
{{- $labels := .metadata.labels | default dict -}}
{{- /* An upgrade keeps the selector, because a node may be unusable only for a moment. */ -}}
{{- if and (hasKey $live $label) (hasKey $labels $label) (eq (get $live $label) (get $labels $label)) -}}
{{- $selector = pick $live $label -}}
{{- else if and (hasKey $labels $label) (not (include "sriov-operator.untoleratedTaints" (list $ .))) -}}
{{- /* Some distributions give the label the value "true". */ -}}
{{- $value := get $labels $label -}}
{{- $_ := set $counts $value (add1 (get $counts $value | default 0)) -}}
{{- /* One node can be in a drain, but some installers cordon all of them forever. */ -}}
{{- if not (dig "spec" "unschedulable" false .) -}}
{{- $_ := set $schedulable $value true -}}
{{- end -}}
{{- if and (ge (get $counts $value) $needed) (hasKey $schedulable $value) -}}
{{- $selector = dict $label $value -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- $placement := dict -}}
{{- range $field, $value := dict "nodeSelector" $selector "tolerations" $tolerations -}}
{{- if $value -}}
{{- $_ := set $placement $field $value -}}
{{- end -}}
{{- end -}}
{{- if $placement -}}
{{- toYaml $placement -}}
{{- end -}}
{{- end -}}

{{/* The keys of the taints that keep the operator's pods from a node, without the temporary taints of Kubernetes. Takes the context and the node. */}}
{{- define "sriov-operator.untoleratedTaints" -}}
{{- $tolerations := (first .).Values.operator.tolerations -}}
{{- range $taint := dig "spec" "taints" list (last .) -}}
{{- $isHarmless := or (eq $taint.effect "PreferNoSchedule") (hasPrefix "node.kubernetes.io/" $taint.key) -}}
{{- range $tolerations -}}
{{- $hasKey := has (get . "key") (list "" $taint.key) -}}
{{- $hasEffect := has (get . "effect") (list "" $taint.effect) -}}
{{- $hasValue := or (eq (get . "operator") "Exists") (eq (get . "value") (get $taint "value")) -}}
{{- $isHarmless = or $isHarmless (and $hasKey $hasEffect $hasValue) -}}
{{- end -}}
{{- if not $isHarmless }}{{ $taint.key }} {{ end -}}
{{- end -}}
{{- end -}}

{{/* The nodes of the Jobs. A Job has the rights of the operator or reads its keys, so it runs on the same nodes. */}}
{{- define "sriov-operator.jobPlacement" -}}
{{- include "sriov-operator.placement" . }}
{{- with get (.Values.operator.affinity | default dict) "nodeAffinity" }}
affinity:
  nodeAffinity:
    {{- toYaml . | nindent 4 }}
{{- end }}
{{- end -}}
