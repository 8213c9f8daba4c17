{{- include "sriov-operator.readValues" . -}}
{{- /* During an uninstallation, the cleanup has the roles of the operator. */ -}}
{{- $prefix := printf "system:serviceaccount:%s:" .Release.Namespace -}}
{{- $isOperator := printf "request.userInfo.username in ['%s%s', '%s%s']" $prefix (include "sriov-operator.fullname" .) $prefix (include "sriov-operator.cleanupName" .) -}}
# Webhooks see and change the objects that they are called for. With this policy, the token of the operator cannot register a
# webhook for other resources, such as Secrets, or one outside of the operator's namespace.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: webhooks.sriovnetwork.openshift.io
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [admissionregistration.k8s.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
        scope: "*"
  matchConditions:
    - name: is-operator
      expression: {{ $isOperator | quote }}
  variables:
    # The operator repairs a changed configuration in two steps. The first one does not change the webhooks yet.
    - name: isUnchanged
      expression: oldObject != null && object.?webhooks == oldObject.?webhooks
  validations:
    - expression: >-
        variables.isUnchanged || object.?webhooks.orValue([]).all(webhook,
        webhook.clientConfig.?service.?namespace.orValue('') == '{{ .Release.Namespace }}')
      message: the operator can only register webhooks of its own namespace
      reason: Forbidden
    - expression: >-
        variables.isUnchanged || object.?webhooks.orValue([]).all(webhook, webhook.?rules.orValue([]).all(rule,
        rule.resources == ['pods'] || rule.apiGroups == ['sriovnetwork.openshift.io']))
      message: the operator can only register webhooks for pods and for SR-IOV resources
      reason: Forbidden
    # A webhook can give a pod any ServiceAccount of its namespace, and some of those in kube-system can change roles.
    - expression: >-
        variables.isUnchanged || object.?webhooks.orValue([]).all(webhook,
        webhook.?rules.orValue([]).all(rule, rule.resources != ['pods']) ||
        (webhook.rules.all(rule, rule.operations == ['CREATE']) &&
        webhook.?namespaceSelector.?matchExpressions.orValue([]).exists(requirement,
        requirement.key == 'kubernetes.io/metadata.name' && requirement.operator == 'NotIn' &&
        'kube-system' in requirement.?values.orValue([]))))
      message: the operator can only register webhooks for new pods outside of kube-system
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: webhooks.sriovnetwork.openshift.io
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  policyName: webhooks.sriovnetwork.openshift.io
  validationActions: [Deny]
---
# RBAC lets everybody bind a role whose rights they have. Without this policy, the token of the operator could give its own role to
# another account, to which the policy above does not apply.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: bindings.sriovnetwork.openshift.io
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      # The role of an existing binding cannot change.
      - apiGroups: [rbac.authorization.k8s.io]
        apiVersions: ["*"]
        operations: [CREATE]
        resources: [clusterrolebindings, rolebindings]
        scope: "*"
  matchConditions:
    - name: is-operator
      expression: {{ $isOperator | quote }}
  validations:
    - expression: >-
        object.roleRef.name in {{ include "sriov-operator.boundRoles" . }}
      message: the operator can only bind the roles of its components
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: bindings.sriovnetwork.openshift.io
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  policyName: bindings.sriovnetwork.openshift.io
  validationActions: [Deny]
---
# A compromised node can create mirror pods with any labels and addresses. This policy denies them in the namespace of the operator.
# Such a pod could receive the calls of the webhooks, or answer `kubectl exec`. The operator and its commands would read it.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mirror-pods.sriovnetwork.openshift.io
  {{- include "sriov-operator.keptMetadata" . | nindent 2 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ .Release.Namespace | quote }}
    resourceRules:
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: [CREATE]
        resources: [pods]
        scope: "*"
  matchConditions:
    - name: is-node
      expression: "'system:nodes' in request.userInfo.groups"
  validations:
    # The control plane has static pods in kube-system.
    - expression: request.namespace == 'kube-system'
      message: a node cannot create mirror pods in the namespace of the operator
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mirror-pods.sriovnetwork.openshift.io
  {{- include "sriov-operator.keptMetadata" . | nindent 2 }}
spec:
  policyName: mirror-pods.sriovnetwork.openshift.io
  validationActions: [Deny]
---
# A node writes the status of its pods, and can change their metadata with it. A compromised node could make a replica too large to
# delete, and so keep the token of the operator. The operator and its commands also read these pods.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pod-status.sriovnetwork.openshift.io
  {{- include "sriov-operator.keptMetadata" . | nindent 2 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ .Release.Namespace | quote }}
    resourceRules:
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: [UPDATE]
        resources: [pods, pods/status]
        scope: "*"
  matchConditions:
    # The config daemon and the device plugin can write the managedFields of the pods of their node.
    - name: is-node
      expression: >-
        'system:nodes' in request.userInfo.groups ||
        request.userInfo.username in ['{{ $prefix }}sriov-network-config-daemon', '{{ $prefix }}sriov-device-plugin']
    {{- if has .Release.Namespace (list "kube-system" "default") }}
    {{- $accounts := list (include "sriov-operator.fullname" .) (include "sriov-operator.cleanupName" .) }}
    {{- $accounts = concat $accounts (list "sriov-network-config-daemon" "sriov-device-plugin" "metrics-exporter-sa") }}
    {{- $accounts = concat $accounts (list "operator-webhook-sa" "network-resources-injector-sa") }}
    # This namespace also has the pods of others. Unlike a label, the ServiceAccount cannot change.
    - name: is-own-pod
      expression: object.spec.?serviceAccountName.orValue('') in {{ toJson $accounts }}
    {{- end }}
  variables:
    # The creator of a pod can give it a large spec and large annotations, so they do not count. The managedFields count, because
    # a node can forge them. They reach the limit if a pod has more than about a thousand environment variables.
    - name: unchangedAnnotations
      expression: >-
        object.metadata.?annotations == oldObject.metadata.?annotations ? object.metadata.?annotations.orValue({}) : {}
    - name: characters
      expression: >-
        size('%s'.format([dyn(object)])) - size('%s'.format([dyn(object.spec)])) - size('%s'.format([variables.unchangedAnnotations]))
  validations:
    # The policy of the config daemon protects the finalizers from the two ServiceAccounts.
    - expression: "!('system:nodes' in request.userInfo.groups) || object.metadata.?finalizers == oldObject.metadata.?finalizers"
      message: a node cannot change the finalizers of pods in the namespace of the operator
      reason: Forbidden
    - expression: variables.characters <= 100000
      message: in the namespace of the operator, the status and the metadata of a pod can have at most 100000 characters
      reason: Forbidden
    # The API server stores invalid bytes, but shows each as U+FFFD. So many different keys would count as one.
    - expression: "!'%s'.format([dyn(object.metadata.?managedFields.orValue([]))]).contains('\\uFFFD')"
      message: in the namespace of the operator, the managedFields of a pod must be valid UTF-8
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pod-status.sriovnetwork.openshift.io
  {{- include "sriov-operator.keptMetadata" . | nindent 2 }}
spec:
  policyName: pod-status.sriovnetwork.openshift.io
  validationActions: [Deny]
---
# A server-side apply can create an object with a deletion time. With some times, the API server then fails to list or watch the kind
# in all namespaces, and nobody can delete the object.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: new-objects.sriovnetwork.openshift.io
  {{- include "sriov-operator.keptMetadata" . | nindent 2 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [sriovnetwork.openshift.io]
        apiVersions: ["*"]
        operations: [CREATE]
        resources: ["*"]
        scope: "*"
      - apiGroups: [k8s.cni.cncf.io]
        apiVersions: ["*"]
        operations: [CREATE]
        resources: [network-attachment-definitions]
        scope: "*"
  validations:
    # Some generated manifests contain the field with the value null.
    - expression: "!has(object.metadata.deletionTimestamp) || object.metadata.deletionTimestamp == null"
      message: a new object cannot have metadata.deletionTimestamp
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: new-objects.sriovnetwork.openshift.io
  {{- include "sriov-operator.keptMetadata" . | nindent 2 }}
spec:
  policyName: new-objects.sriovnetwork.openshift.io
  validationActions: [Deny]
---
{{- $ports := list (include "sriov-operator.webhookPort" .) }}
{{- if eq .Values.operator.admissionControllers.serving "dedicated" }}
{{- $ports = append $ports "6443" | uniq }}
{{- end }}
# kube-proxy sends the connections for an external address of a Service to the pods of this Service
# (CVE-2020-8554), also if it is the address of a replica. Nobody knows the addresses of future
# replicas, so this policy reserves their port for users who may change our Services anyway.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: service-ports.sriovnetwork.openshift.io
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [services]
        scope: "*"
  matchConditions:
    - name: changes-routing-of-external-ips
      expression: has(object.spec.externalIPs) && (oldObject == null || object.spec != oldObject.spec)
  {{- $isAdministrator := printf "authorizer.group('').resource('services').namespace('%s').check('update').allowed()" .Release.Namespace }}
  {{- if .Values.restrictExternalIPs }}
  validations:
    - expression: {{ $isAdministrator }}
      message: to use spec.externalIPs, you need the permission to update services in namespace {{ .Release.Namespace }}
      reason: Forbidden
  {{- else }}
  variables:
    - name: ports
      expression: object.spec.?ports.orValue([])
    # The limit keeps the loop short.
    - name: hasOnlyOtherPorts
      expression: >-
        size(variables.ports) <= 1000 &&
        !variables.ports.exists(port, port.port in [{{ join ", " $ports }}] && port.protocol == 'TCP')
    # A Service that has its addresses and ports already gets no new connections.
    - name: isUnchanged
      expression: >-
        oldObject != null && object.spec.?externalIPs == oldObject.spec.?externalIPs &&
        object.spec.?ports == oldObject.spec.?ports && object.spec.type == oldObject.spec.type
  validations:
    - expression: >-
        variables.isUnchanged || variables.hasOnlyOtherPorts ||
        {{ $isAdministrator }}
      message: >-
        to use spec.externalIPs with the port of the SR-IOV webhooks ({{ join ", " $ports }}) or with more than 1000 ports,
        you need the permission to update services in namespace {{ .Release.Namespace }}
      reason: Forbidden
  {{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: service-ports.sriovnetwork.openshift.io
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
spec:
  policyName: service-ports.sriovnetwork.openshift.io
  validationActions: [Deny]
