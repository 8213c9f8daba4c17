{{- include "sriov-operator.readValues" . -}}
# For the users of `kubectl sriov`: all commands that only read work with this role. The chart binds it to nobody.
# It allows no Secrets, because the key of a webhook lets its reader change the pods of all namespaces.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: sriov-operator-reader
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
rules:
  - apiGroups: [sriovnetwork.openshift.io]
    resources:
      - ovsnetworks
      - sriovibnetworks
      - sriovnetworknodepolicies
      - sriovnetworknodestates
      - sriovnetworkpoolconfigs
      - sriovnetworks
      - sriovoperatorconfigs
    verbs: [get, list, watch]
  - apiGroups: [k8s.cni.cncf.io]
    resources: [network-attachment-definitions]
    verbs: [get, list]
  - apiGroups: [""]
    resources: [configmaps, events, namespaces, nodes, pods, serviceaccounts, services]
    verbs: [get, list]
  # status, explain and support-bundle quote the logs of the operator and its components.
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
  - apiGroups: [apps]
    resources: [daemonsets, deployments, statefulsets]
    verbs: [get, list]
  # status and preflight name a Job that an uninstallation has left, and explain takes a Job.
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, list]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, list]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, list]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
  - apiGroups: [resource.k8s.io]
    resources: [deviceclasses, resourceclaims, resourceclaimtemplates]
    verbs: [get, list]
  - apiGroups: [admissionregistration.k8s.io]
    resources:
      - mutatingwebhookconfigurations
      - validatingadmissionpolicies
      - validatingadmissionpolicybindings
      - validatingwebhookconfigurations
    verbs: [get, list]
  # diff compares the objects of the components.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterrolebindings, clusterroles, rolebindings, roles]
    verbs: [get]
  - apiGroups: [monitoring.coreos.com]
    resources: [prometheusrules, servicemonitors]
    verbs: [get]
  # The kinds of OpenShift. The commands ask for them on each cluster, and the API server checks the permission first.
  - apiGroups: [config.openshift.io]
    resources: [apiservers, infrastructures]
    verbs: [list]
  - apiGroups: [machineconfiguration.openshift.io]
    resources: [machineconfigpools, machineconfigs]
    verbs: [get, list]
