{{- include "sriov-operator.readValues" . -}}
# The tokens of the config daemon and of the device plugin are on every node. With this policy, an attacker on one node cannot
# use them to change other nodes, to run another image in a pod of the operator's namespace, or to replace the operator's pods.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: config-daemon.sriovnetwork.openshift.io
  {{- include "sriov-operator.keptMetadata" . | nindent 2 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    # Nodes have no namespace, so the selector does not apply to them.
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ .Release.Namespace | quote }}
    resourceRules:
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: [UPDATE]
        resources: [nodes]
        scope: "*"
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: [UPDATE, DELETE]
        resources: [pods]
        scope: "*"
      - apiGroups: [sriovnetwork.openshift.io]
        apiVersions: ["*"]
        operations: [UPDATE]
        resources: [sriovnetworknodestates, sriovnetworknodestates/status]
        scope: "*"
  matchConditions:
    - name: is-node-component
      expression: >-
        request.userInfo.username in ['system:serviceaccount:{{ .Release.Namespace }}:sriov-network-config-daemon',
        'system:serviceaccount:{{ .Release.Namespace }}:sriov-device-plugin']
  variables:
    # The API server adds the node to the token of a pod. A token without a pod has none, and can change nothing. On OpenShift,
    # each kubelet can read such a token from the pull secret of the ServiceAccount.
    - name: ownNode
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'][?0].orValue('')
    - name: changedNode
      expression: "request.resource.resource == 'pods' ? oldObject.spec.?nodeName.orValue('') : request.name"
    - name: ownAnnotations
      expression: >-
        ['sriovnetwork.openshift.io/desired-state', 'sriovnetwork.openshift.io/device-plugin-wait-config',
        'sriovnetwork.openshift.io/state', 'sriovnetwork.openshift.io/use-external-drainer']
    - name: annotations
      expression: object.metadata.?annotations.orValue({})
    - name: oldAnnotations
      expression: oldObject.metadata.?annotations.orValue({})
  validations:
    - expression: variables.ownNode != ''
      message: this ServiceAccount can change objects only with the token of a pod
      reason: Forbidden
    - expression: variables.changedNode == variables.ownNode
      messageExpression: "'a pod of node ' + variables.ownNode + ' can only change this node, its node state and its pods'"
      reason: Forbidden
    # Labels and owners decide which pods a node and a ReplicaSet get. The operator trusts its own annotations: it would uncordon a
    # node, or let the other nodes of a pool change. The number of annotations is limited, because thousands take seconds to compare.
    - expression: >-
        request.operation == 'DELETE' ||
        (object.?spec == oldObject.?spec &&
        object.metadata.?generateName == oldObject.metadata.?generateName &&
        object.metadata.?labels == oldObject.metadata.?labels &&
        object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences &&
        object.metadata.?finalizers == oldObject.metadata.?finalizers &&
        size(variables.annotations) + size(variables.oldAnnotations) <= 2000 &&
        variables.annotations.all(key, key in variables.ownAnnotations ||
        variables.oldAnnotations[?key] == optional.of(variables.annotations[key])) &&
        variables.oldAnnotations.all(key, key in variables.ownAnnotations || key in variables.annotations))
      message: the config daemon and the device plugin can only change their own annotations, and the status of a node state
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: config-daemon.sriovnetwork.openshift.io
  {{- include "sriov-operator.keptMetadata" . | nindent 2 }}
spec:
  policyName: config-daemon.sriovnetwork.openshift.io
  validationActions: [Deny]
---
# The config daemon copies the ids of the supported NICs into udev rules of its node, without a check. Other text could run as root there.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: supported-nics.sriovnetwork.openshift.io
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ .Release.Namespace | quote }}
    resourceRules:
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [configmaps]
        resourceNames: [supported-nic-ids]
        scope: "*"
  variables:
    # An entry that is older than this policy does not block other changes.
    - name: invalidKeys
      expression: >-
        object.?data.orValue({}).filter(key,
        !object.data[key].matches('^[0-9a-fA-F]{4} [0-9a-fA-F]{4} [0-9a-fA-F]{4}$') &&
        (oldObject == null || oldObject.?data[?key] != optional.of(object.data[key])))
  validations:
    - expression: size(variables.invalidKeys) == 0
      messageExpression: >-
        'data[' + variables.invalidKeys[0] + ']: must be the PCI ids of the vendor, the PF and the VF, such as "8086 158b 154c"'
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: supported-nics.sriovnetwork.openshift.io
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  policyName: supported-nics.sriovnetwork.openshift.io
  validationActions: [Deny]
