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
{{- include "sriov-operator.checkDroppedConfig" . -}}
{{- include "sriov-operator.checkModeChange" . -}}
{{- end -}}

{{/* Fails if registered webhooks would deadlock on their way to another certificate mode. */}}
{{- define "sriov-operator.checkModeChange" -}}
{{- $api := "admissionregistration.k8s.io/v1" -}}
{{- $kind := "MutatingWebhookConfiguration" -}}
{{- if or (lookup $api $kind "" "sriov-operator-webhook-config") (lookup $api $kind "" "network-resources-injector-config") -}}
{{- $deployment := lookup "apps/v1" "Deployment" .Release.Namespace (include "sriov-operator.fullname" .) -}}
{{- $live := dict -}}
{{- range dig "spec" "template" "spec" "containers" list $deployment -}}
{{- range .env -}}
{{- $_ := set $live .name (.value | default "") -}}
{{- end -}}
{{- end -}}
{{- $wanted := merge (deepCopy .Values.operator.extraEnv) (include "sriov-operator.environment" . | fromYaml) -}}
{{- /*
The service CA follows the Services, and those change only after a new backend has its certificate.
The upstream operator lacks ADMISSION_SERVING, and always has another backend.
*/ -}}
{{- $platform := get $live "CLUSTER_TYPE" -}}
{{- if and (has $platform (list "kubernetes" "openshift")) (ne $platform $wanted.CLUSTER_TYPE) (ne (get $live "ADMISSION_SERVING") $wanted.ADMISSION_SERVING) -}}
{{- fail (printf "operator.clusterType changes the issuer of the certificates, so it cannot change together with operator.admissionControllers.serving, or in a migration. First upgrade with --reset-then-reuse-values and operator.clusterType=%s, and wait until the SriovOperatorConfig is Ready. Then change operator.clusterType" $platform) -}}
{{- end -}}
{{- /* The running replicas would not publish the new CA, so that no new replica becomes ready. */ -}}
{{- $isGenerated := and (eq (include "sriov-operator.certificateMode" .) "cert-manager") .Values.operator.admissionControllers.certificates.certManager.generateSelfSigned -}}
{{- if and $isGenerated (hasKey $live "ADMISSION_CONTROLLERS_CERTIFICATES_OPERATOR_CA_CRT") (eq $platform "kubernetes") (not (get $live "ADMISSION_CONTROLLERS_CERTIFICATES_CERT_MANAGER_ENABLED")) -}}
{{- fail "cert-manager would replace your provided certificates before the webhooks trust its CA. First upgrade with --reset-then-reuse-values, and set certManager.enabled and custom.enabled below operator.admissionControllers.certificates to false. Delete the two serving Secrets after the rollout. Then enable cert-manager. See docs/operate/certificates.md" -}}
{{- end -}}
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

{{/*
Fails if an upgrade would delete the config of the release only because it lacks the earlier values.

A forbidden lookup fails the upgrade, so the chart does not read the config if the Deployment says
that the release has none. The Deployment of an older chart says nothing. A subchart then tells its
own config from that of its parent by the labels.
*/}}
{{- define "sriov-operator.checkDroppedConfig" -}}
{{- if and .Release.IsUpgrade .OmitsDeploy (not (include "sriov-operator.hasConfig" .)) (.Capabilities.APIVersions.Has "sriovnetwork.openshift.io/v1/SriovOperatorConfig") -}}
{{- $deployment := lookup "apps/v1" "Deployment" .Release.Namespace (include "sriov-operator.fullname" .) -}}
{{- $hadConfig := dig "metadata" "annotations" "sriovnetwork.openshift.io/release-has-config" "" $deployment -}}
{{- if ne $hadConfig "false" -}}
{{- $config := lookup "sriovnetwork.openshift.io/v1" "SriovOperatorConfig" .Release.Namespace "default" -}}
{{- $annotations := dig "metadata" "annotations" dict $config -}}
{{- $labels := dig "metadata" "labels" dict $config -}}
{{- $hasOwnLabels := and (eq (get $labels "app.kubernetes.io/name") "sriov-operator") (not (hasKey $labels "helm.sh/chart")) -}}
{{- $isOfRelease := eq (get $annotations "meta.helm.sh/release-name") .Release.Name -}}
{{- if and $isOfRelease (or .Chart.IsRoot $hadConfig $hasOwnLabels) (ne (get $annotations "helm.sh/resource-policy") "keep") -}}
{{- fail (printf "this upgrade would delete the SriovOperatorConfig, because its values do not set %s. New pods would then get no VFs. To keep your earlier values, add --reset-then-reuse-values. If you have that flag already, also set the value to true. To delete the config, set it to false" (include "sriov-operator.valuePath" (list . "sriovOperatorConfig.deploy"))) -}}
{{- end -}}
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
