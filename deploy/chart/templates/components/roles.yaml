{{- include "sriov-operator.readValues" . -}}
{{- $openshift := eq .Values.operator.clusterType "openshift" }}
{{- $secrets := .Values.operator.admissionControllers.certificates.secretNames }}
# The roles of the components that the operator deploys. The operator binds them, and has no right to change a role. Their names
# differ from the roles that the upstream operator creates, because Helm does not adopt an existing object.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sriov-operator-device-plugin
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
rules:
  # The init container annotates its own pod, and waits until the config daemon removes the annotation.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch, patch]
  {{- if $openshift }}
  {{- include "sriov-operator.privilegedPods" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sriov-operator-metrics-exporter
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
rules:
  {{- include "sriov-operator.privilegedPods" . | nindent 2 }}
  {{- end }}
---
# Prometheus finds the operator and the metrics exporter by their Services.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sriov-operator-prometheus
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [services, endpoints, pods]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch]
---
# The roles of the webhook servers exist in both serving modes, because a dedicated server still answers calls when the mode changes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: sriov-operator-webhook
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list, watch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
    resourceNames: [sriov-operator-webhook-config]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sriov-operator-webhook
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
rules:
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovoperatorconfigs, sriovnetworknodepolicies, sriovnetworknodestates, sriovnetworkpoolconfigs]
    verbs: [list, watch]
  # Its serving certificate and the list of supported NICs, and no other Secret or ConfigMap.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ $secrets.operator | quote }}]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [supported-nic-ids]
    verbs: [list, watch]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: sriov-operator-injector
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
rules:
  - apiGroups: [k8s.cni.cncf.io]
    resources: [network-attachment-definitions]
    verbs: [list, watch]
  # The injector adds no VF that a claim of the pod requests.
  - apiGroups: [resource.k8s.io]
    resources: [resourceclaims, resourceclaimtemplates, deviceclasses]
    verbs: [get]
  # Multus may be installed later. Its CRD shows when.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [network-attachment-definitions.k8s.cni.cncf.io]
    verbs: [list, watch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [network-resources-injector-config]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sriov-operator-injector
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
rules:
  # The log level.
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovoperatorconfigs]
    verbs: [list, watch]
  # Its serving certificate and nri-control-switches, and no other Secret or ConfigMap.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ $secrets.injector | quote }}]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [nri-control-switches]
    verbs: [list, watch]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
