{{/* The name of the Deployment, the ServiceAccount and the roles. It is that of the upstream chart, so that a release of that chart
can be upgraded in place. */}}
{{- define "sriov-operator.fullname" -}}
{{- $given := coalesce .Values.operator.fullnameOverride .Values.fullnameOverride -}}
{{- $chart := coalesce .Values.operator.nameOverride .Values.nameOverride "sriov-network-operator" -}}
{{- if $given -}}
{{- $given | trunc 63 | trimSuffix "-" -}}
{{- else if contains $chart .Release.Name -}}
{{- .Release.Name | trunc 63 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name $chart | trunc 63 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{/* The labels of all objects. The label app.kubernetes.io/managed-by is missing, because it marks the objects that the operator changes. */}}
{{- define "sriov-operator.labels" -}}
app.kubernetes.io/name: sriov-operator
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
{{- end -}}

{{/*
The labels and annotations of an admission policy that stays after an uninstallation, like the CRDs. The next installation trusts what
users and nodes have left behind, and Helm creates the roles before the policies.
*/}}
{{- define "sriov-operator.keptMetadata" -}}
labels:
  {{- include "sriov-operator.labels" . | nindent 2 }}
  sriovnetwork.openshift.io/keep: "true"
annotations:
  {{- include "sriov-operator.keptAnnotations" . | nindent 2 }}
{{- end -}}

{{/* The annotations that keep an object. Helm and Argo CD read the first one, and a Kustomization of Flux the second. */}}
{{- define "sriov-operator.keptAnnotations" -}}
helm.sh/resource-policy: keep
kustomize.toolkit.fluxcd.io/prune: disabled
{{- end -}}

{{- define "sriov-operator.image" -}}
{{- .Values.images.operator | default (printf "sriov-operator:%s" .Chart.AppVersion) -}}
{{- end -}}

{{- define "sriov-operator.webhookPort" -}}
{{- .Values.operator.admissionControllers.port | default (ternary 9643 6443 .Values.operator.hostNetwork) -}}
{{- end -}}

{{/*
The ports that the NetworkPolicy opens for the webhooks, between spaces. Takes the context and the Deployment in the cluster. Its port
stays open until the next upgrade, because the old pods answer on it while an upgrade changes the port.
*/}}
{{- define "sriov-operator.openWebhookPorts" -}}
{{- $root := first . -}}
{{- $pod := dig "spec" "template" "spec" dict (last .) -}}
{{- $ports := list (include "sriov-operator.webhookPort" $root) -}}
{{- $otherPorts := list (include "sriov-operator.probePort" $root) (include "sriov-operator.metricsPort" $root) -}}
{{- range $pod.containers -}}
{{- range .ports -}}
{{- $port := toString .containerPort -}}
{{- if and (eq (get . "name") "webhook") (not $pod.hostNetwork) (not (has $port $otherPorts)) -}}
{{- $ports = append $ports $port -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- $ports | uniq | join " " -}}
{{- end -}}

{{- define "sriov-operator.probePort" -}}
{{- ternary 9644 8081 .Values.operator.hostNetwork -}}
{{- end -}}

{{- define "sriov-operator.metricsAddress" -}}
{{- .Values.operator.metricsBindAddress | default (ternary ":9645" ":8080" .Values.operator.hostNetwork) -}}
{{- end -}}

{{/* The port of the metrics. Empty if they are off. */}}
{{- define "sriov-operator.metricsPort" -}}
{{- $address := include "sriov-operator.metricsAddress" . -}}
{{- if ne $address "0" -}}{{- regexFind "[0-9]+$" $address -}}{{- end -}}
{{- end -}}

{{/* The mode of the certificates, as the operator derives it from its environment. */}}
{{- define "sriov-operator.certificateMode" -}}
{{- $certificates := .Values.operator.admissionControllers.certificates -}}
{{- if eq .Values.operator.clusterType "openshift" -}}service-ca
{{- else if $certificates.certManager.enabled -}}cert-manager
{{- else if $certificates.custom.enabled -}}provided
{{- else -}}self-signed
{{- end -}}
{{- end -}}

{{/* A subject of bindings: a ServiceAccount of the release's namespace. Takes a dict of name and root. */}}
{{- define "sriov-operator.subject" -}}
- kind: ServiceAccount
  name: {{ .name | quote }}
  namespace: {{ .root.Release.Namespace | quote }}
{{- end -}}

{{/* The settings that the Pod Security level "restricted" requires of a container. */}}
{{- define "sriov-operator.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end -}}

{{- define "sriov-operator.podSecurity" -}}
# The image sets the user, and OpenShift replaces it by one from the range of the namespace.
runAsNonRoot: true
seccompProfile:
  type: RuntimeDefault
{{- end -}}

{{/* The rule that OpenShift requires for privileged pods. */}}
{{- define "sriov-operator.privilegedPods" -}}
- apiGroups: [security.openshift.io]
  resources: [securitycontextconstraints]
  resourceNames: [privileged]
  verbs: [use]
{{- end -}}

{{/* The pull secrets of a pod, or nothing. */}}
{{- define "sriov-operator.pullSecrets" -}}
{{- with .Values.imagePullSecrets -}}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* The operator's rules for the objects of the components, below the keys `namespace` and `cluster`. */}}
{{- define "sriov-operator.objectRights" -}}
{{- get (.Files.Get "files/object-rights.yaml" | fromYaml) .Values.operator.admissionControllers.serving | toYaml }}
{{- end }}

{{/* The names of the roles that the operator can bind in any serving mode, as a list in JSON. */}}
{{- define "sriov-operator.boundRoles" -}}
{{- $rights := (.Files.Get "files/object-rights.yaml" | fromYaml).dedicated }}
{{- $roles := list }}
{{- range concat $rights.namespace $rights.cluster }}
{{- if has "bind" .verbs }}
{{- $roles = concat $roles .resourceNames }}
{{- end }}
{{- end }}
{{- $roles | uniq | toJson }}
{{- end }}

{{/* Not empty if pools can choose DRA. With `helm upgrade --reuse-values`, the values of an earlier release lack the mapping. */}}
{{- define "sriov-operator.hasDra" -}}
{{- if (.Values.dra | default dict).enabled -}}true{{- end -}}
{{- end -}}

{{/* Not empty if the release has a SriovOperatorConfig, from its own template or from extraDeploy. */}}
{{- define "sriov-operator.hasConfig" -}}
{{- $hasConfig := .Values.sriovOperatorConfig.deploy -}}
{{- range .Values.extraDeploy -}}
{{- if kindIs "map" . -}}
{{- range append (ternary .items list (eq (toString .kind) "List") | default list) . -}}
{{- $hasConfig = or $hasConfig (eq (toString .kind) "SriovOperatorConfig") -}}
{{- end -}}
{{- else -}}
{{- $hasConfig = or $hasConfig (regexMatch "kind\\W+SriovOperatorConfig\\b" (toString .)) -}}
{{- end -}}
{{- end -}}
{{- if $hasConfig -}}true{{- end -}}
{{- end -}}

{{/* The path of a value as the user sets it. Takes the context and the path in this chart. */}}
{{- define "sriov-operator.valuePath" -}}
{{- if not (first .).Chart.IsRoot -}}{{- (first .).Chart.Name -}}.{{- end -}}{{- last . -}}
{{- end -}}

{{/*
The command that turns values on, and keeps all others. Takes the context and the paths of the
values. A subchart does not know the chart of its release, and must not replace it.
*/}}
{{- define "sriov-operator.upgradeCommand" -}}
{{- $root := first . -}}
{{- $values := list -}}
{{- range rest . -}}
{{- $values = append $values (printf "%s=true" (include "sriov-operator.valuePath" (list $root .))) -}}
{{- end -}}
helm -n {{ $root.Release.Namespace }} upgrade {{ $root.Release.Name }} {{ ternary "deploy/chart" "YOUR_CHART" $root.Chart.IsRoot }} --reset-then-reuse-values --set {{ join "," $values }}
{{- end -}}
