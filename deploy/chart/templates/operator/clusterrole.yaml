{{- include "sriov-operator.readValues" . -}}
# The operator's rights in the cluster. Each rule names its use. Writes have the names of the objects where these are known.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "sriov-operator.fullname" . | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
rules:
  # Nodes: policies and pools select them by label. The operator labels a node for the device plugin, and cordons it for a drain.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list, watch, patch]
  # Drains: the operator watches the pods of the node and evicts them. It ignores the pods of a DaemonSet that exists. It deletes
  # pods only if a pool has the annotation sriovnetwork.openshift.io/drain-timeout-action: delete-pods, or if a pod that
  # has stayed on a drained node needs a new VF. With the feature gate resourceUseMetrics, it also watches all pods to
  # count their VFs. It watches them too while a network names a resource that has lost its last policy.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch, delete]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
  - apiGroups: [apps]
    resources: [daemonsets]
    verbs: [get]
  # Pods with claims: drains evict those that have VFs from a DRA driver, and the injector adds no VF that a claim requests.
  - apiGroups: [resource.k8s.io]
    resources: [resourceclaims, resourceclaimtemplates, deviceclasses]
    verbs: [get]
  # The cleanup looks for the classes of DRA pools.
  - apiGroups: [resource.k8s.io]
    resources: [deviceclasses]
    verbs: [list]
  {{- if include "sriov-operator.hasDra" . }}
  # DRA pools: each resource has a class, and the slices show which VFs a node offers.
  - apiGroups: [resource.k8s.io]
    resources: [deviceclasses]
    verbs: [watch, create, patch, delete]
  - apiGroups: [resource.k8s.io]
    resources: [resourceslices]
    verbs: [list, watch]
  {{- end }}
  # Networks: they can be in any namespace and target any namespace, so the rights on NetworkAttachmentDefinitions have no names.
  # The injector also reads the NetworkAttachmentDefinitions.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [list, watch]
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworks, sriovibnetworks, ovsnetworks]
    verbs: [get, list, watch, patch]
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworks/status, sriovibnetworks/status, ovsnetworks/status]
    verbs: [patch]
  - apiGroups: [k8s.cni.cncf.io]
    resources: [network-attachment-definitions]
    verbs: [get, list, watch, create, patch, delete]
  # Events are in the namespace of their object.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
  # The CRDs of other products, such as Multus, show when their kinds become available.
  # Those of policies and pools show that their objects were deleted with them.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [list, watch]
  # `sriov-operator status` warns about these objects in other namespaces.
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworknodepolicies, sriovnetworkpoolconfigs, sriovoperatorconfigs]
    verbs: [list]
  # `sriov-operator status` reports the admission policies of the chart that are missing.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
    verbs: [list]
  # The objects of the components.
  {{- (include "sriov-operator.objectRights" . | fromYaml).cluster | toYaml | nindent 2 }}
  {{- if eq .Values.operator.clusterType "openshift" }}
  # The topology of the control plane, and the TLS profile.
  - apiGroups: [config.openshift.io]
    resources: [infrastructures, apiservers]
    resourceNames: [cluster]
    verbs: [list, watch]
  # Drains pause the MachineConfigPool of the node. Hardware offload of a pool is a MachineConfig that is named after the pool.
  - apiGroups: [machineconfiguration.openshift.io]
    resources: [machineconfigpools]
    verbs: [get, list, watch, patch]
  - apiGroups: [machineconfiguration.openshift.io]
    resources: [machineconfigs]
    verbs: [get, list, watch, create, patch, delete]
  {{- else }}
  # `sriov-operator status` and the cleanup look for these kinds on every platform. Only OpenShift has them.
  - apiGroups: [machineconfiguration.openshift.io]
    resources: [machineconfigpools, machineconfigs]
    verbs: [get, list]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "sriov-operator.fullname" . | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "sriov-operator.fullname" . | quote }}
subjects:
  {{- include "sriov-operator.subject" (dict "root" . "name" (include "sriov-operator.fullname" .)) | nindent 2 }}
