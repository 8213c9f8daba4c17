{{- include "sriov-operator.readValues" . -}}
{{- include "sriov-operator.checkValues" . -}}
{{- if .Values.namespace.create }}
apiVersion: v1
kind: Namespace
metadata:
  name: {{ .Release.Namespace | quote }}
  annotations:
    # The deletion of the namespace would delete all policies and node states.
    {{- include "sriov-operator.keptAnnotations" . | nindent 4 }}
    # Otherwise, OpenShift adds the default node selector of the cluster to each pod, and a replica can fit no node.
    openshift.io/node-selector: ""
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
    # The pods of the config daemon and the device plugin are privileged, because they configure the node. Those of the operator are not.
    pod-security.kubernetes.io/enforce: privileged
    pod-security.kubernetes.io/warn: privileged
    pod-security.kubernetes.io/audit: privileged
    {{- if eq .Values.operator.clusterType "openshift" }}
    security.openshift.io/scc.podSecurityLabelSync: "false"
    {{- end }}
{{- end }}
