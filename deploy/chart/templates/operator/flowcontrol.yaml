{{- include "sriov-operator.readValues" . -}}
{{- if .Values.flowControl.enabled }}
{{- $name := include "sriov-operator.fullname" . }}
{{- $accounts := list $name (include "sriov-operator.cleanupName" .) }}
{{- if eq .Values.operator.admissionControllers.serving "dedicated" }}
{{- $accounts = concat $accounts (list "operator-webhook-sa" "network-resources-injector-sa") }}
{{- end }}
# By default, all ServiceAccounts outside of kube-system share one priority level of the API server, and every pod can fill it.
# With its own level, the operator can still watch and write.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata:
  name: {{ $name | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  type: Limited
  limited:
    nominalConcurrencyShares: {{ .Values.flowControl.shares }}
    # Other levels can borrow half of the shares while the operator does not use them.
    lendablePercent: 50
    limitResponse:
      type: Queue
      queuing:
        queues: 64
        handSize: 6
        queueLengthLimit: 50
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: {{ $name | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  # The schema for all ServiceAccounts has 9000, and a lower number wins.
  matchingPrecedence: 1000
  priorityLevelConfiguration:
    name: {{ $name | quote }}
  distinguisherMethod:
    type: ByUser
  rules:
    # The accounts of the config daemon and the device plugin are missing, because every node has their tokens.
    - subjects:
        {{- range $accounts }}
        - kind: ServiceAccount
          serviceAccount:
            namespace: {{ $.Release.Namespace | quote }}
            name: {{ . | quote }}
        {{- end }}
      resourceRules:
        - apiGroups: ["*"]
          resources: ["*"]
          verbs: ["*"]
          namespaces: ["*"]
          clusterScope: true
      nonResourceRules:
        - nonResourceURLs: ["*"]
          verbs: ["*"]
---
# Slow lists can fill the operator's own level. The Lease must not wait for them.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: {{ $name }}-lease
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  matchingPrecedence: 990
  priorityLevelConfiguration:
    name: leader-election
  distinguisherMethod:
    type: ByUser
  rules:
    - subjects:
        - kind: ServiceAccount
          serviceAccount:
            namespace: {{ .Release.Namespace | quote }}
            name: {{ $name | quote }}
      resourceRules:
        - apiGroups: [coordination.k8s.io]
          resources: [leases]
          verbs: [get, create, update]
          namespaces: [{{ .Release.Namespace | quote }}]
{{- end }}
