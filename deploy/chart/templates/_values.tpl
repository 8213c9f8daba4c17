{{/*
Reads the values as the upstream chart does, so that the other templates see each value in one form. Every template starts with this one,
and only the first call does the work. It sets these fields of the context:

  .Values          a copy in which each key of files/shared-values.yaml exists and has its type
  .IgnoredValues   the keys that have no effect, each with the reason
  .UnknownValues   those of them that the chart does not have
  .OmitsDeploy     true if the values do not mention sriovOperatorConfig.deploy
  .OmitsWebhooks   true if the values do not mention operator.admissionControllers.enabled
*/}}
{{- define "sriov-operator.readValues" -}}
{{- if not (hasKey . "IgnoredValues") -}}
{{- $known := .Files.Get "files/shared-values.yaml" | fromYaml -}}
{{- $_ := set . "Values" (deepCopy .Values) -}}
{{- $_ := set . "IgnoredValues" dict -}}
{{- $_ := set . "UnknownValues" list -}}
{{- $_ := set . "OmitsDeploy" (kindIs "invalid" (.Values.sriovOperatorConfig | default dict).deploy) -}}
{{- $_ := set . "OmitsWebhooks" (kindIs "invalid" ((.Values.operator | default dict).admissionControllers | default dict).enabled) -}}
{{- range $group := list "networkPolicy" "flowControl" "monitoring" "cleanup" -}}
{{- if not (get $.Values $group) -}}
{{- fail (printf "%s is empty. Remove the key from your values, or use --reset-then-reuse-values instead of --reuse-values" $group) -}}
{{- end -}}
{{- end -}}
{{- range $path, $rule := $known.shared -}}
{{- include "sriov-operator.readValue" (list $ $path $rule) -}}
{{- end -}}
{{- include "sriov-operator.findUnknownKeys" (list . $known "" .Values) -}}
{{- include "sriov-operator.readOtherForms" . -}}
{{- include "sriov-operator.readImages" (list . $known) -}}
{{- include "sriov-operator.findUnusedValues" . -}}
{{- include "sriov-operator.readToggles" . -}}
{{- include "sriov-operator.readCertificates" . -}}
{{- end -}}
{{- end -}}

{{/* Gives one value its type, and creates the groups above it. Takes the context, the path and the rule. */}}
{{- define "sriov-operator.readValue" -}}
{{- $root := index . 0 -}}
{{- $path := index . 1 -}}
{{- $rule := index . 2 -}}
{{- $keys := splitList "." $path -}}
{{- $group := $root.Values -}}
{{- range initial $keys -}}
{{- $_ := set $group . (get $group . | default dict) -}}
{{- $group = get $group . -}}
{{- end -}}
{{- $given := index $group (last $keys) -}}
{{- $value := ternary "" (toString $given) (kindIs "invalid" $given) -}}
{{- if eq $rule.type "text" -}}
{{- if and $value $rule.pattern (not (regexMatch (toString $rule.pattern) $value)) -}}
{{- $_ := set $root.IgnoredValues $path (printf "%q does not match %s, so the default applies" $value $rule.pattern) -}}
{{- $value = "" -}}
{{- end -}}
{{- $value = $value | default (get $rule "default") -}}
{{- else if eq $rule.type "switch" -}}
{{- $value = and (not (empty $given)) (regexMatch $rule.pattern $value) -}}
{{- if and $value (regexMatch "(?i)^(false|no|n|off|0)$" (toString $given)) -}}
{{- $_ := set $root.IgnoredValues $path (printf "the text %q counts as true, as in the upstream chart. Write false without quotes" $given) -}}
{{- end -}}
{{- else if eq $rule.type "list" -}}
{{- $value = list -}}
{{- range $given | default list -}}
{{- /* An empty mapping stays, because it is a valid toleration. */ -}}
{{- if or . (kindIs "map" .) -}}{{- $value = append $value . -}}{{- end -}}
{{- end -}}
{{- else -}}
{{- $value = dict -}}
{{- range $name, $entry := $given | default dict -}}
{{- if not (kindIs "invalid" $entry) -}}
{{- $_ := set $value $name (ternary (toString $entry) $entry (eq $rule.type "texts")) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- $_ := set $group (last $keys) $value -}}
{{- end -}}

{{/*
Records the keys of a group that the chart does not have. Fails for a key that looks like a typo in one of the chart's own keys, because
a user who sets such a key expects an effect. Takes the context, the known keys, the path of the group with a final dot, and the group.
*/}}
{{- define "sriov-operator.findUnknownKeys" -}}
{{- $root := index . 0 -}}
{{- $known := index . 1 -}}
{{- $prefix := index . 2 -}}
{{- $paths := concat (keys $known.shared) $known.own -}}
{{- $templates := toJson $root.Values.extraDeploy -}}
{{- range $key, $value := index . 3 -}}
{{- $path := print $prefix $key -}}
{{- $isGroup := contains (printf " %s." $path) (printf " %s" (join " " $paths)) -}}
{{- /* Helm passes `global` to each subchart, and parents usually name their condition `enabled`. */ -}}
{{- $isOfParent := and (has $path (list "global" "enabled")) (not $root.Chart.IsRoot) -}}
{{- $isInTemplate := regexMatch (printf "\\.Values\\.%s\\b" (regexQuoteMeta $path)) $templates -}}
{{- /* A key such as "operator.replicas" is one unknown key for Helm, and not a path. */ -}}
{{- $isOneKey := not (contains "." $key) -}}
{{- if and $isOneKey $isGroup -}}
{{- include "sriov-operator.findUnknownKeys" (list $root $known (print $path ".") $value) -}}
{{- else if not (or (and $isOneKey (has $path $paths)) $isOfParent $isInTemplate) -}}
{{- range $own := $known.own -}}
{{- $ownKey := splitList "." $own | last -}}
{{- if and (eq (print $prefix $ownKey) $own) (include "sriov-operator.isTypo" (list $key $ownKey)) -}}
{{- fail (printf "the chart has no value %s. Write %s, or remove the key" $path $own) -}}
{{- end -}}
{{- end -}}
{{- $_ := set $root.IgnoredValues $path "the chart has no such value" -}}
{{- $_ := set $root "UnknownValues" (append $root.UnknownValues $path) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Not empty if two words differ only in case, or are equal after each of them loses at most one letter. */}}
{{- define "sriov-operator.isTypo" -}}
{{- $given := lower (first .) -}}
{{- $known := lower (last .) -}}
{{- $forms := list $known -}}
{{- range $at := until (len $known) -}}
{{- $forms = append $forms (print (substr 0 $at $known) (substr (int (add1 $at)) -1 $known)) -}}
{{- end -}}
{{- if has $given $forms }}true{{ end -}}
{{- range $at := until (len $given) -}}
{{- if has (print (substr 0 $at $given) (substr (int (add1 $at)) -1 $given)) $forms }}true{{ end -}}
{{- end -}}
{{- end -}}

{{/* Rewrites the forms that only single values have. */}}
{{- define "sriov-operator.readOtherForms" -}}
{{- $secrets := list -}}
{{- range .Values.imagePullSecrets -}}
{{- if kindIs "map" . -}}{{- $secrets = append $secrets .name -}}{{- else -}}{{- $secrets = append $secrets . -}}{{- end -}}
{{- end -}}
{{- $_ := set .Values "imagePullSecrets" $secrets -}}
{{- /* The operator takes only IP addresses. */ -}}
{{- $_ := set .Values.operator "metricsBindAddress" (regexReplaceAll "^localhost:" .Values.operator.metricsBindAddress "127.0.0.1:") -}}
{{- if not (kindIs "map" .Values.namespace) -}}
{{- if .Values.namespace -}}
{{- $_ := set .IgnoredValues "namespace" "the chart installs into the namespace of the release" -}}
{{- end -}}
{{- $_ := set .Values "namespace" dict -}}
{{- end -}}
{{- end -}}

{{/* Replaces the images of the upstream programs that this operator contains, because they do not have its commands. */}}
{{- define "sriov-operator.readImages" -}}
{{- $root := first . -}}
{{- $images := $root.Values.images -}}
{{- range $key, $name := dict "operator" "sriov-network-operator" "webhook" "sriov-network-operator-webhook" "resourcesInjector" "network-resources-injector" -}}
{{- /* The name alone is not enough, because users can push this operator under any name. */ -}}
{{- $ofUpstream := printf "(^|/)(k8snetworkplumbingwg|mellanox)/%s([:@]|$)" $name -}}
{{- $ofNvidia := printf "(^|/)%s:network-operator-v?[0-9][^/]*$" $name -}}
{{- if regexMatch (print $ofUpstream "|" $ofNvidia) (get $images $key) -}}
{{- $path := print "images." $key -}}
{{- $_ := set $root.IgnoredValues $path "this is an image of the upstream operator, so the chart uses its own" -}}
{{- $_ := set $images $key (get (get (last $).shared $path) "default") -}}
{{- end -}}
{{- end -}}
{{- $config := $root.Values.sriovOperatorConfig -}}
{{- if and $config.deploy (include "sriov-operator.hasOldConfigDaemon" $root) (not (hasKey $config.featureGates "blockDevicePluginUntilConfigured")) -}}
{{- $_ := set $config.featureGates "blockDevicePluginUntilConfigured" false -}}
{{- end -}}
{{- end -}}

{{/*
Not empty if the tag of the config daemon shows that it lacks the command wait-for-config, in any repository: a release or a rebuild
up to 1.6, or NVIDIA's before the first candidate of 26.1. A tag from "git describe" is newer than the release that it names.
*/}}
{{- define "sriov-operator.hasOldConfigDaemon" -}}
{{- $tag := .Values.images.sriovConfigDaemon | splitList "@" | first | regexFind ":[^:/]+$" | trimPrefix ":" -}}
{{- $isOld := and (regexMatch "^v?1\\.[0-6]([._-]|$)" $tag) (not (regexMatch "-[1-9][0-9]*-g[0-9a-f]+" $tag)) -}}
{{- $isOldOfNvidia := regexMatch "^network-operator-v?((1|2[0-5])\\.[0-9]|26\\.1\\.0-beta)" $tag -}}
{{- if and (or $isOld $isOldOfNvidia) (not (include "sriov-operator.passesGate" .)) -}}true{{- end -}}
{{- end -}}

{{/*
Not empty if a pod of the cluster is ready although its init container runs the config daemon. Then the gate stays, because a change
would replace these pods. A tag can mislead, and most old config daemons exit with 0 after an unknown command.
*/}}
{{- define "sriov-operator.passesGate" -}}
{{- range $name := list "sriov-device-plugin" "sriov-dra-driver" -}}
{{- $live := lookup "apps/v1" "DaemonSet" $.Release.Namespace $name -}}
{{- /* The pods of an earlier template stay ready while an update fails. */ -}}
{{- $earlier := sub (dig "status" "currentNumberScheduled" 0 $live) (dig "status" "updatedNumberScheduled" 0 $live) -}}
{{- range dig "spec" "template" "spec" "initContainers" list $live -}}
{{- if and (eq (base .image) (base $.Values.images.sriovConfigDaemon)) (gt (int64 (dig "status" "numberReady" 0 $live)) $earlier) -}}true{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
Gives each toggle of a webhook the common value, unless the config of the chart has its own. A
toggle that no value sets stays as it is in the cluster, and is true in a new config.
*/}}
{{- define "sriov-operator.readToggles" -}}
{{- $config := .Values.sriovOperatorConfig -}}
{{- range list "enableInjector" "enableOperatorWebhook" -}}
{{- if not (and $config.deploy (kindIs "bool" (index $config .))) -}}
{{- $isOn := $.Values.operator.admissionControllers.enabled -}}
{{- if and $config.deploy $.OmitsWebhooks -}}
{{- $live := include "sriov-operator.liveConfig" $ | fromJson -}}
{{- $isOn = or (empty $live) (dig "spec" . false $live) -}}
{{- end -}}
{{- $_ := set $config . $isOn -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
The config in the cluster as JSON, or an empty mapping. A lookup fails without the CRD. With
"helm template --dry-run=server", lookups work, but Helm 3 does not tell the kinds of the cluster.
*/}}
{{- define "sriov-operator.liveConfig" -}}
{{- $hasCrd := .Capabilities.APIVersions.Has "sriovnetwork.openshift.io/v1/SriovOperatorConfig" -}}
{{- if not (.Capabilities.APIVersions.Has "apps/v1/Deployment") -}}
{{- $hasCrd = lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "sriovoperatorconfigs.sriovnetwork.openshift.io" -}}
{{- end -}}
{{- if $hasCrd -}}
{{- lookup "sriovnetwork.openshift.io/v1" "SriovOperatorConfig" .Release.Namespace "default" | toJson -}}
{{- else -}}{}{{- end -}}
{{- end -}}

{{/* Turns off the switches of the certificates that another value overrules. The order is that of the upstream chart. */}}
{{- define "sriov-operator.readCertificates" -}}
{{- $path := "operator.admissionControllers.certificates" -}}
{{- $admission := .Values.operator.admissionControllers -}}
{{- $certManager := $admission.certificates.certManager -}}
{{- $custom := $admission.certificates.custom -}}
{{- /* Helm knows kinds only if it has asked a cluster. Without a cluster, the chart assumes that cert-manager exists. */ -}}
{{- $lacksCertManager := and (.Capabilities.APIVersions.Has "apps/v1/Deployment") (not (.Capabilities.APIVersions.Has "cert-manager.io/v1")) -}}
{{- $hasWebhook := or .Values.sriovOperatorConfig.enableInjector .Values.sriovOperatorConfig.enableOperatorWebhook -}}
{{- $reason := "" -}}
{{- if eq .Values.operator.clusterType "openshift" -}}
{{- $reason = "the service CA of OpenShift issues the certificates" -}}
{{- else if and $certManager.enabled $certManager.generateSelfSigned $lacksCertManager (not $hasWebhook) -}}
{{- $reason = "the cluster has no cert-manager, and the values turn on no webhook" -}}
{{- end -}}
{{- if and $reason $certManager.enabled -}}
{{- $_ := set .IgnoredValues (print $path ".certManager.enabled") $reason -}}
{{- $_ := set $certManager "enabled" false -}}
{{- end -}}
{{- if and $certManager.generateSelfSigned (not $certManager.enabled) -}}
{{- $_ := set .IgnoredValues (print $path ".certManager.generateSelfSigned") ($reason | default "certManager.enabled is false") -}}
{{- $_ := set $certManager "generateSelfSigned" false -}}
{{- end -}}
{{- if and $custom.enabled (or $reason $certManager.enabled) -}}
{{- $_ := set .IgnoredValues (print $path ".custom.enabled") ($reason | default "certManager.enabled is true") -}}
{{- $_ := set $custom "enabled" false -}}
{{- end -}}
{{- range $name := list "operator" "injector" -}}
{{- $certificate := get $custom $name -}}
{{- if and (not $custom.enabled) (or $certificate.caCrt $certificate.tlsCrt $certificate.tlsKey) -}}
{{- $_ := set $.IgnoredValues (print $path ".custom." $name) "the certificate mode is not \"provided\"" -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Records the values that differ from their defaults, although the part of the chart that reads them is off. */}}
{{- define "sriov-operator.findUnusedValues" -}}
{{- $admission := .Values.operator.admissionControllers -}}
{{- if ne (toString $admission.serving) "dedicated" -}}
{{- $reason := "the operator's own pods serve the webhooks" -}}
{{- range list "webhook" "resourcesInjector" -}}
{{- if get $.Values.images . -}}{{- $_ := set $.IgnoredValues (print "images." .) $reason -}}{{- end -}}
{{- end -}}
{{- range list "operator" "injector" -}}
{{- if not (has (get $admission.networkPolicy .).port (list "" "6443")) -}}
{{- $_ := set $.IgnoredValues (printf "operator.admissionControllers.networkPolicy.%s.port" .) $reason -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if not .Values.sriovOperatorConfig.deploy -}}
{{- $reason := "sriovOperatorConfig.deploy is false" -}}
{{- $defaults := dict "logLevel" "2" "configurationMode" "daemon" -}}
{{- range $key, $value := .Values.sriovOperatorConfig -}}
{{- $path := print "sriovOperatorConfig." $key -}}
{{- $isToggle := and (has $key (list "enableInjector" "enableOperatorWebhook")) (kindIs "bool" $value) -}}
{{- if and (or $value $isToggle) (ne (toString $value) (get $defaults $key)) (not (has $path $.UnknownValues)) -}}
{{- $_ := set $.IgnoredValues $path $reason -}}
{{- end -}}
{{- end -}}
{{- if $admission.enabled -}}{{- $_ := set .IgnoredValues "operator.admissionControllers.enabled" $reason -}}{{- end -}}
{{- end -}}
{{- end -}}
