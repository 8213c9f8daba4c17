{{/* Fails with an explanation if the values cannot work. With "helm template", the lookups find nothing. */}}
{{- define "sriov-operator.checkValues" -}}
{{- $certificates := .Values.operator.admissionControllers.certificates -}}
{{- if eq $certificates.secretNames.operator $certificates.secretNames.injector -}}
{{- fail (printf "operator.admissionControllers.certificates.secretNames: both are %q. Each webhook needs its own Secret" $certificates.secretNames.operator) -}}
{{- end -}}
{{- range $name := list "operator" "injector" -}}
{{- $certificate := index $certificates.custom $name -}}
{{- if and $certificates.custom.enabled (ne (empty $certificate.tlsCrt) (empty $certificate.tlsKey)) -}}
{{- fail (printf "operator.admissionControllers.certificates.custom.%s: set both tlsCrt and tlsKey, or none of them if the Secret exists already" $name) -}}
{{- end -}}
{{- if and $certificates.custom.enabled $certificate.tlsCrt (not $certificate.caCrt) -}}
{{- fail (printf "operator.admissionControllers.certificates.custom.%s.caCrt is empty. Set it to the PEM certificates that verify tlsCrt" $name) -}}
{{- end -}}
{{- end -}}
{{- if and (dig "resourceUse" "enabled" false .Values.monitoring) (not .Values.sriovOperatorConfig.deploy) -}}
{{- fail "monitoring.resourceUse.enabled needs sriovOperatorConfig.deploy. If you create the SriovOperatorConfig yourself, set its feature gate resourceUseMetrics instead" -}}
{{- end -}}
{{- include "sriov-operator.checkInstallations" . -}}
{{- include "sriov-operator.checkConfig" . -}}
{{- include "sriov-operator.checkServiceCa" . -}}
{{- end -}}

{{/*
Fails if one upgrade changes to the service CA and to another backend. The service CA issues only
for a changed Service, and a Service changes only after the new backend has its certificate.
*/}}
{{- define "sriov-operator.checkServiceCa" -}}
{{- $deployment := lookup "apps/v1" "Deployment" .Release.Namespace (include "sriov-operator.fullname" .) -}}
{{- $live := dict -}}
{{- range dig "spec" "template" "spec" "containers" list $deployment -}}
{{- range .env -}}
{{- $_ := set $live .name .value -}}
{{- end -}}
{{- end -}}
{{- $wanted := merge (deepCopy .Values.operator.extraEnv) (include "sriov-operator.environment" . | fromYaml) -}}
{{- $serving := get $live "ADMISSION_SERVING" -}}
{{- $isNewCa := and (eq (get $live "CLUSTER_TYPE") "kubernetes") (eq $wanted.CLUSTER_TYPE "openshift") -}}
{{- if and $isNewCa $serving (ne $serving $wanted.ADMISSION_SERVING) -}}
{{- fail (printf "one upgrade cannot change both operator.clusterType and operator.admissionControllers.serving. First upgrade with operator.clusterType=openshift and operator.admissionControllers.serving=%s, and wait until the SriovOperatorConfig is Ready. Then change operator.admissionControllers.serving" $serving) -}}
{{- end -}}
{{- end -}}

{{/* Fails if Helm would adopt a terminating config. The new operator would finish the deletion, and no config would remain. */}}
{{- define "sriov-operator.checkConfig" -}}
{{- if and .Release.IsInstall .Values.sriovOperatorConfig.deploy (.Capabilities.APIVersions.Has "sriovnetwork.openshift.io/v1/SriovOperatorConfig") -}}
{{- $config := lookup "sriovnetwork.openshift.io/v1" "SriovOperatorConfig" .Release.Namespace "default" -}}
{{- if dig "metadata" "deletionTimestamp" "" $config -}}
{{- fail (printf "the SriovOperatorConfig of an earlier installation is still terminating. Run `kubectl sriov cleanup --namespace %s`, and install again. The nodes keep their VFs" .Release.Namespace) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Fails if the cluster has an SR-IOV network operator, because both would use the same webhook configurations and CRDs. */}}
{{- define "sriov-operator.checkInstallations" -}}
{{- $here := .Release.Namespace -}}
{{- $release := .Release.Name -}}
{{- range $kind, $name := dict "ValidatingWebhookConfiguration" "sriov-operator-webhook-config" "MutatingWebhookConfiguration" "sriov-operator-webhook-config,network-resources-injector-config" -}}
{{- range $name := splitList "," $name -}}
{{- range (lookup "admissionregistration.k8s.io/v1" $kind "" $name).webhooks -}}
{{- $there := dig "clientConfig" "service" "namespace" "" . -}}
{{- if and $there (ne $there $here) -}}
{{- fail (printf "the cluster already has an SR-IOV network operator in namespace %s, which %s %s calls. A cluster can have only one: upgrade it, or uninstall it first" $there $kind $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- range (lookup "rbac.authorization.k8s.io/v1" "ClusterRoleBinding" "" "").items -}}
{{- $labels := .metadata.labels | default dict -}}
{{- $annotations := .metadata.annotations | default dict -}}
{{- if eq (get $labels "app.kubernetes.io/name") "sriov-operator" -}}
{{- range .subjects -}}
{{- $other := get $annotations "meta.helm.sh/release-name" | default "kubectl apply" -}}
{{- if or (ne .namespace $here) (ne $other $release) -}}
{{- fail (printf "the cluster already has an sriov-operator in namespace %s, installed by %q. A cluster can have only one: upgrade it, or uninstall it first" .namespace $other) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
