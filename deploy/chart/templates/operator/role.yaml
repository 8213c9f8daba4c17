{{- include "sriov-operator.readValues" . -}}
{{- $secrets := .Values.operator.admissionControllers.certificates.secretNames }}
# The operator's rights in its namespace. Each rule names its use. Writes have the names of the objects where these are known.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "sriov-operator.fullname" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
rules:
  # The config: its finalizer (patch), its status, and owner references that block its deletion, which some clusters allow only
  # to those who may set its finalizers.
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovoperatorconfigs]
    verbs: [get, list, watch, patch]
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovoperatorconfigs/status]
    verbs: [patch]
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovoperatorconfigs/finalizers]
    verbs: [update]
  # Admission and the node states depend on the policies. A node state has the name of its node, and records its drain.
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworknodepolicies]
    verbs: [get, list, watch]
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworknodestates]
    verbs: [get, list, watch, create, patch, delete]
  # Pools limit drains, and set the RDMA mode and hardware offload, which needs a finalizer (patch).
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworkpoolconfigs]
    verbs: [get, list, watch, patch]
  # The conditions and the counts of nodes.
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworknodepolicies/status, sriovnetworknodestates/status, sriovnetworkpoolconfigs/status]
    verbs: [patch]
  # A device plugin reads its configuration only at start, so the operator deletes its pod after a change. While a drain is
  # held, the operator removes the annotation for which a new pod of the device plugin waits (patch). It deletes the pod of a
  # config daemon that does not end its drain.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, patch, delete]
  # The Events of a pod or a DaemonSet say why pods do not start, for the condition Ready.
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
  # The ConfigMaps with settings.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [supported-nic-ids, nri-control-switches, device-plugin-config]
    verbs: [list, watch]
  # The further ConfigMaps of the device plugin, which only large clusters have.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames:
      {{- range untilStep 1 16 1 }}
      - device-plugin-config-{{ . }}
      {{- end }}
    verbs: [get, list, watch, patch, delete]
  # The trials of the canaries.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [sriov-operator-trials]
    verbs: [get, list, watch, patch]
  # `sriov-operator status` in a pod of the operator.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [list]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [list]
  # The objects of the components.
  {{- (include "sriov-operator.objectRights" . | fromYaml).namespace | toYaml | nindent 2 }}
  {{- if include "sriov-operator.hasDra" . }}
  # DRA pools: the driver, and the objects that tell it the VFs of each resource.
  - apiGroups: [apps]
    resources: [daemonsets]
    resourceNames: [sriov-dra-driver]
    verbs: [create, patch, delete]
  - apiGroups: [sriovnetwork.k8snetworkplumbingwg.io]
    resources: [deviceattributes, sriovresourcepolicies]
    verbs: [list, watch, create, patch, delete]
  {{- end }}
  # The operator creates its ConfigMaps, the Lease and, in self-signed mode, the Secrets with POST, which cannot have names.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [nri-control-switches, device-plugin-config]
    verbs: [get, patch, delete]
  {{- if eq (include "sriov-operator.certificateMode" .) "self-signed" }}
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  {{- end }}
  # The serving certificates and the operator's own CA. In the other certificate modes, the operator releases its Secrets (patch)
  # or deletes them.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [sriov-operator-ca, {{ $secrets.operator | quote }}, {{ $secrets.injector | quote }}, {{ .Values.operator.metricsExporter.certificates.secretName | quote }}]
    verbs: [get, list, watch, patch, delete]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [sriov-operator]
    verbs: [get, list, watch, update, delete]
  {{- if and (eq .Values.operator.clusterType "openshift") .Values.operator.hostNetwork }}
  # The operator's own pods use the network of the node.
  - apiGroups: [security.openshift.io]
    resources: [securitycontextconstraints]
    resourceNames: [hostnetwork-v2]
    verbs: [use]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "sriov-operator.fullname" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "sriov-operator.fullname" . | quote }}
subjects:
  {{- include "sriov-operator.subject" (dict "root" . "name" (include "sriov-operator.fullname" .)) | nindent 2 }}
