{{/* The parts that the two Jobs of an uninstallation share. */}}

{{- define "sriov-operator.cleanupName" -}}
{{- include "sriov-operator.fullname" . | trunc 50 | trimSuffix "-" -}}-cleanup
{{- end -}}

{{- define "sriov-operator.cleanupJobName" -}}
{{- include "sriov-operator.fullname" . | trunc 46 | trimSuffix "-" -}}-pre-delete-hook
{{- end -}}

{{/* The name of the Job that deletes the Secrets of cert-manager, and of its account. */}}
{{- define "sriov-operator.secretCleanupName" -}}
{{- include "sriov-operator.cleanupName" . | trunc 54 | trimSuffix "-" -}}-secrets
{{- end -}}

{{/*
The ServiceAccount of a Job. Takes a dict of root, name, hook and hasJob.

An interrupted uninstallation leaves its Job, which would later remove a working installation. So
the account is also a hook of each installation, upgrade and rollback. Helm then deletes it, which
revokes the tokens of that Job. A release without the Job does the same if it finds the account.
*/}}
{{- define "sriov-operator.cleanupAccount" -}}
{{- $revoking := "pre-install,pre-upgrade,pre-rollback" -}}
{{- /* Flux can install into a namespace that only the chart creates, after the first hooks. */ -}}
{{- if and .root.Values.namespace.create (not (lookup "v1" "Namespace" "" .root.Release.Namespace)) -}}
{{- $revoking = "pre-upgrade,pre-rollback" -}}
{{- end -}}
{{- if or .hasJob (lookup "v1" "ServiceAccount" .root.Release.Namespace .name) }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .name | quote }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" .root | nindent 4 }}
  annotations:
    {{- if .hasJob }}
    helm.sh/hook: {{ .hook }},{{ $revoking }}
    # Argo CD 3.3.0 to 3.3.2 does not find the hook of a deletion in a list.
    argocd.argoproj.io/hook: {{ get (dict "pre-delete" "PreDelete" "post-delete" "PostDelete") .hook }}
    {{- else }}
    helm.sh/hook: {{ $revoking }}
    {{- end }}
    helm.sh/hook-weight: "0"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
{{- with include "sriov-operator.pullSecrets" .root }}
{{ . }}
{{- end }}
{{- end }}
{{- end -}}

{{/*
The limits of a Job. The deadline ends a Job whose account nobody revokes. It allows five minutes
for the pull, and cleanup.timeout twice, because the cleanup waits for the components and then for
the nodes. A finished Job is deleted, because kubectl and Flux cannot apply a new image to it.
*/}}
{{- define "sriov-operator.cleanupLimits" -}}
{{- $timeout := 0 -}}
{{- range regexFindAll "[0-9]+[smh]" (toString .Values.cleanup.timeout) -1 -}}
{{- $unit := get (dict "s" 1 "m" 60 "h" 3600) (regexFind "[smh]" .) -}}
{{- $timeout = add $timeout (mul (regexFind "[0-9]+" . | atoi) $unit) -}}
{{- end -}}
backoffLimit: 2
activeDeadlineSeconds: {{ add 300 (mul 2 $timeout) }}
ttlSecondsAfterFinished: 600
{{- end -}}

{{/*
The rules with which a Job reads itself and the Deployment of the operator, to learn which program has created them.
Takes a dict of root and the name of the Job.
*/}}
{{- define "sriov-operator.ownJobRules" -}}
- apiGroups: [batch]
  resources: [jobs]
  resourceNames: [{{ .name | quote }}]
  verbs: [get]
- apiGroups: [apps]
  resources: [deployments]
  resourceNames: [{{ include "sriov-operator.fullname" .root | quote }}]
  verbs: [get]
{{- end -}}

{{/*
The labels and annotations of the pod of a Job. They turn off the sidecars of Istio, Kuma, Linkerd
and Consul, because a sidecar keeps the pod running, and Helm waits for its end.
*/}}
{{- define "sriov-operator.cleanupPodMetadata" -}}
labels:
  # The labels differ from those of the operator's pods, so that no Service selects this pod.
  app.kubernetes.io/name: sriov-operator-cleanup
  app.kubernetes.io/instance: {{ .Release.Name | quote }}
  sidecar.istio.io/inject: "false"
  kuma.io/sidecar-injection: disabled
annotations:
  openshift.io/required-scc: restricted-v2
  linkerd.io/inject: disabled
  consul.hashicorp.com/connect-inject: "false"
{{- end -}}

{{/* The annotations of the objects that the cleanup needs. */}}
{{- define "sriov-operator.cleanupHook" -}}
helm.sh/hook: pre-delete
helm.sh/hook-weight: "0"
helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
{{- end -}}

{{/*
The NetworkPolicy with which a Job reaches the API server under a default denial of egress. Takes a dict of root, name and hook.
It is a hook, because Helm deletes the policy of the replicas before the last Job, and replicas in the host network have none.
*/}}
{{- define "sriov-operator.cleanupEgress" -}}
{{- $settings := .root.Values.networkPolicy -}}
{{- if and $settings.enabled $settings.apiServerPorts }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .name | quote }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" .root | nindent 4 }}
  annotations:
    helm.sh/hook: {{ .hook }}
    helm.sh/hook-weight: "0"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: sriov-operator-cleanup
  policyTypes: [Egress]
  egress:
    - ports:
        {{- range $settings.apiServerPorts }}
        - port: {{ . }}
          protocol: TCP
        {{- end }}
{{- end }}
{{- end -}}
