{{- $dedicated := eq .Values.operator.admissionControllers.serving "dedicated" }}
{{- $secrets := .Values.operator.admissionControllers.certificates.secretNames }}
{{- $bound := list "sriov-operator-device-plugin" "sriov-operator-metrics-exporter" "sriov-operator-prometheus" }}
{{- if $dedicated }}
{{- $bound = concat $bound (list "sriov-operator-webhook" "sriov-operator-injector") }}
{{- end }}
# The operator's rights in its namespace. Each rule names its use. Writes have the names of the objects where these are known.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "sriov-operator.fullname" . }}
  namespace: {{ .Release.Namespace }}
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
  # A device plugin reads its configuration only at start, so the operator deletes its pod after a change.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, delete]
  # The Events of a pod say why it does not start, for the condition Ready.
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
  # The watches for changes of deployed objects cover several objects, so they cannot have names.
  - apiGroups: [""]
    resources: [services, serviceaccounts, configmaps]
    verbs: [list, watch]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [rolebindings]
    verbs: [list, watch]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [list, watch]
  - apiGroups: [apps]
    resources: [daemonsets]
    verbs: [list, watch]
  - apiGroups: [monitoring.coreos.com]
    resources: [servicemonitors, prometheusrules]
    verbs: [list, watch]
  # `sriov-operator status` in a pod of the operator.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [list]
  # The deployed objects.
  - apiGroups: [""]
    resources: [services]
    resourceNames: [operator-webhook-service, network-resources-injector-service, sriov-network-metrics-exporter-service]
    verbs: [get, create, patch, delete]
  - apiGroups: [""]
    resources: [serviceaccounts]
    resourceNames: [sriov-device-plugin, metrics-exporter-sa]
    verbs: [get, create, patch, delete]
  - apiGroups: [apps]
    resources: [daemonsets]
    resourceNames: [sriov-network-config-daemon, sriov-device-plugin, sriov-network-metrics-exporter]
    verbs: [get, create, patch, delete]
  - apiGroups: [monitoring.coreos.com]
    resources: [servicemonitors]
    resourceNames: [sriov-network-metrics-exporter]
    verbs: [get, create, patch, delete]
  - apiGroups: [monitoring.coreos.com]
    resources: [prometheusrules]
    resourceNames: [sriov-vf-rules]
    verbs: [get, create, patch, delete]
  # Bindings of the components to the roles of this chart. The operator can bind these roles only, and cannot change any role.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [rolebindings]
    resourceNames: {{ toJson $bound }}
    verbs: [get, create, patch, delete]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [roles]
    resourceNames: {{ toJson $bound }}
    verbs: [bind]
  {{- if $dedicated }}
  # The workloads of dedicated serving.
  {{- else }}
  # The operator deletes the objects of the upstream operator and of dedicated serving.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [rolebindings]
    resourceNames: [sriov-operator-webhook, sriov-operator-injector]
    verbs: [get, delete]
  {{- end }}
  - apiGroups: [""]
    resources: [serviceaccounts]
    resourceNames: [operator-webhook-sa, network-resources-injector-sa]
    verbs: [get, {{ if $dedicated }}create, patch, {{ end }}delete]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    resourceNames: [operator-webhook-allow-traffic-api-server, network-resources-injector-allow-traffic-api-server]
    verbs: [get, {{ if $dedicated }}create, patch, {{ end }}delete]
  - apiGroups: [apps]
    resources: [daemonsets]
    resourceNames: [operator-webhook, network-resources-injector]
    verbs: [get, {{ if $dedicated }}create, patch, {{ end }}delete]
  # The operator deletes the roles and bindings that the upstream operator or an earlier version created.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [roles]
    resourceNames:
      - sriov-plugin
      - sriov-device-plugin-pod-access
      - metrics-exporter-role
      - prometheus-k8s
      - operator-webhook
      - network-resources-injector
    verbs: [get, delete]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [rolebindings]
    resourceNames:
      - sriov-device-plugin
      - sriov-device-plugin-pod-access
      - metrics-exporter-rb
      - prometheus-k8s
      - operator-webhook
      - network-resources-injector
    verbs: [get, delete]
  # The operator creates two ConfigMaps, the Lease and, in self-signed mode, the Secrets with POST, which cannot have names.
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
  # The serving certificates and the operator's own CA. In the other certificate modes, the operator hands its Secrets over (patch)
  # or deletes them.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [sriov-operator-ca, {{ $secrets.operator }}, {{ $secrets.injector }}, {{ .Values.operator.metricsExporter.certificates.secretName }}]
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
  name: {{ include "sriov-operator.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "sriov-operator.fullname" . }}
subjects:
  {{- include "sriov-operator.subject" (dict "root" . "name" (include "sriov-operator.fullname" .)) | nindent 2 }}
