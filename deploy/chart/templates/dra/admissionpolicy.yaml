{{- include "sriov-operator.readValues" . -}}
{{- if include "sriov-operator.hasDra" . }}
{{- $prefix := printf "system:serviceaccount:%s:" .Release.Namespace }}
# The token of the driver is on every node with VFs. With this policy, it cannot change the devices of other nodes or drivers.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: dra-slices.sriovnetwork.openshift.io
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [resource.k8s.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE, DELETE]
        resources: [resourceslices]
        scope: "*"
  matchConditions:
    - name: is-driver
      expression: request.userInfo.username == '{{ $prefix }}sriov-device-plugin'
  variables:
    - name: ownNode
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'][?0].orValue('')
    # The node and the driver of a slice cannot change.
    - name: slice
      expression: "request.operation == 'DELETE' ? oldObject : object"
  validations:
    - expression: >-
        variables.ownNode != '' && variables.slice.spec.?nodeName.orValue('') == variables.ownNode &&
        variables.slice.spec.pool.name == variables.ownNode &&
        variables.slice.spec.driver == 'sriovnetwork.k8snetworkplumbingwg.io'
      message: the DRA driver can only change its own slices, on the node of its pod
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: dra-slices.sriovnetwork.openshift.io
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  policyName: dra-slices.sriovnetwork.openshift.io
  validationActions: [Deny]
---
# RBAC cannot limit a right to a prefix of the name. With this policy, the token of the operator cannot change other classes.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: dra-classes.sriovnetwork.openshift.io
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [resource.k8s.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE, DELETE]
        resources: [deviceclasses]
        scope: "*"
  matchConditions:
    - name: is-operator
      expression: >-
        request.userInfo.username in
        ['{{ $prefix }}{{ include "sriov-operator.fullname" . }}', '{{ $prefix }}{{ include "sriov-operator.cleanupName" . }}']
  validations:
    - expression: >-
        request.name.startsWith('sriov-operator-') ||
        request.name == 'sriovnetwork.k8snetworkplumbingwg.io' && (request.operation == 'CREATE' ||
        oldObject.metadata.?labels[?'app.kubernetes.io/managed-by'].orValue('') == 'sriov-operator')
      message: the operator can only change the classes whose name begins with sriov-operator-, and its own base class
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: dra-classes.sriovnetwork.openshift.io
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  policyName: dra-classes.sriovnetwork.openshift.io
  validationActions: [Deny]
{{- end }}
