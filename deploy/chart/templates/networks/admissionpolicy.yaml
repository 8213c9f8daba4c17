{{- include "sriov-operator.readValues" . -}}
# A network becomes a NetworkAttachmentDefinition, whose CNI configuration runs as root on the nodes. The operator writes it
# with its own rights, so this policy asks for the rights of the user. It only looks at changes that reach that object:
# finalizers, deletions, and labels and annotations that the object does not get need no more rights than before.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: networks.sriovnetwork.openshift.io
  {{- include "sriov-operator.keptMetadata" . | nindent 2 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [sriovnetwork.openshift.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [sriovnetworks, sriovibnetworks, ovsnetworks]
        scope: "*"
  variables:
    - name: specChanged
      expression: >-
        request.operation != 'UPDATE' || has(object.spec) != has(oldObject.spec) ||
        (has(object.spec) && object.spec != oldObject.spec)
    # Labels and annotations with these domains or keys do not reach the NetworkAttachmentDefinition.
    - name: excludedDomains
      expression: >-
        ['applyset.kubernetes.io', 'argoproj.io', 'cli-utils.sigs.k8s.io', 'cni.cncf.io', 'config.k8s.io', 'config.kubernetes.io',
        'fleet.cattle.io', 'fluxcd.io', 'helm.sh', 'k14s.io', 'kubectl.kubernetes.io', 'multus-cni.io', 'objectset.rio.cattle.io',
        'operators.coreos.com', 'ovn.org', 'sriovnetwork.openshift.io']
    - name: excludedKeys
      expression: "['app.kubernetes.io/instance', 'app.kubernetes.io/managed-by']"
    - name: labels
      expression: object.metadata.?labels.orValue({})
    - name: oldLabels
      expression: oldObject.metadata.?labels.orValue({})
    - name: annotations
      expression: object.metadata.?annotations.orValue({})
    - name: oldAnnotations
      expression: oldObject.metadata.?annotations.orValue({})
    - name: changedKeys
      expression: >-
        variables.labels.filter(key, variables.oldLabels[?key] != optional.of(variables.labels[key])) +
        variables.oldLabels.filter(key, !(key in variables.labels)) +
        variables.annotations.filter(key, variables.oldAnnotations[?key] != optional.of(variables.annotations[key])) +
        variables.oldAnnotations.filter(key, !(key in variables.annotations))
    # The time for changedKeys grows with the square of this number. With many keys, each change counts.
    - name: keyCount
      expression: size(variables.labels) + size(variables.oldLabels) + size(variables.annotations) + size(variables.oldAnnotations)
    - name: nadChanged
      expression: >-
        variables.specChanged || (variables.labels != variables.oldLabels || variables.annotations != variables.oldAnnotations) &&
        (variables.keyCount > 1000 || variables.changedKeys.exists(key, !(key in variables.excludedKeys) &&
        !variables.excludedDomains.exists(domain, key.startsWith(domain + '/') || key.contains('.' + domain + '/'))))
    - name: networkNamespace
      expression: object.?spec.?networkNamespace.orValue('')
    - name: targetNamespace
      expression: "variables.networkNamespace == '' ? request.namespace : variables.networkNamespace"
    # The namespace in which the operator looks for a NetworkAttachmentDefinition that an older operator has left behind.
    - name: lastNamespace
      expression: object.metadata.?annotations[?'operator.sriovnetwork.openshift.io/last-network-namespace'].orValue('')
    - name: lastNamespaceChanged
      expression: >-
        request.operation != 'UPDATE' || variables.lastNamespace !=
        oldObject.metadata.?annotations[?'operator.sriovnetwork.openshift.io/last-network-namespace'].orValue('')
  validations:
    - expression: >-
        !variables.nadChanged ||
        authorizer.group('k8s.cni.cncf.io').resource('network-attachment-definitions')
        .namespace(variables.targetNamespace).check('create').allowed()
      messageExpression: >-
        'to create or change this network, you need the permission to create network-attachment-definitions.k8s.cni.cncf.io in namespace '
        + variables.targetNamespace
      reason: Forbidden
    # Outside the operator's namespace, a network with networkNamespace is invalid. It becomes a network for its own namespace if an
    # administrator removes the field.
    - expression: >-
        !variables.nadChanged || request.namespace == '{{ .Release.Namespace }}' || request.namespace == variables.targetNamespace ||
        authorizer.group('k8s.cni.cncf.io').resource('network-attachment-definitions')
        .namespace(request.namespace).check('create').allowed()
      messageExpression: >-
        'to create or change this network, you need the permission to create network-attachment-definitions.k8s.cni.cncf.io in namespace '
        + request.namespace
      reason: Forbidden
    # Only networks of the operator's namespace reach into other namespaces.
    - expression: >-
        request.namespace != '{{ .Release.Namespace }}' || variables.lastNamespace == '' || !variables.lastNamespaceChanged ||
        authorizer.group('k8s.cni.cncf.io').resource('network-attachment-definitions')
        .namespace(variables.lastNamespace).check('delete').allowed()
      messageExpression: >-
        'to set the annotation operator.sriovnetwork.openshift.io/last-network-namespace, you need the permission to delete network-attachment-definitions.k8s.cni.cncf.io in namespace '
        + variables.lastNamespace
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: networks.sriovnetwork.openshift.io
  {{- include "sriov-operator.keptMetadata" . | nindent 2 }}
spec:
  policyName: networks.sriovnetwork.openshift.io
  validationActions: [Deny]
