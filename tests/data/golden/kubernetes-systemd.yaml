---
# operator-webhook
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/managed-by: sriov-operator
  name: operator-webhook-service
  namespace: sriov
  ownerReferences:
  - apiVersion: sriovnetwork.openshift.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: SriovOperatorConfig
    name: default
    uid: 0c0f
spec:
  ports:
  - port: 443
    protocol: TCP
    targetPort: webhook
  selector:
    app.kubernetes.io/name: sriov-operator
---
# operator-webhook
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  annotations:
    admissions.enforcer/disabled: "true"
  labels:
    app.kubernetes.io/managed-by: sriov-operator
  name: sriov-operator-webhook-config
  ownerReferences:
  - apiVersion: v1
    kind: Namespace
    name: sriov
    uid: 0a0b
webhooks:
- admissionReviewVersions:
  - v1
  clientConfig:
    caBundle: dGhlIGJ1bmRsZQo=
    service:
      name: operator-webhook-service
      namespace: sriov
      path: /mutating-custom-resource
      port: 443
  failurePolicy: Fail
  matchConditions:
  - expression: >-
      request.operation == 'CREATE' || (request.operation != 'DELETE' &&
      !has(oldObject.metadata.deletionTimestamp))
    name: not-under-deletion
  - expression: >-
      request.operation != 'UPDATE' || has(object.spec) != has(oldObject.spec) ||
      (has(object.spec) && object.spec != oldObject.spec)
    name: spec-changed
  matchPolicy: Equivalent
  name: operator-webhook.sriovnetwork.openshift.io
  namespaceSelector: {}
  objectSelector: {}
  reinvocationPolicy: Never
  rules:
  - apiGroups:
    - sriovnetwork.openshift.io
    apiVersions:
    - v1
    operations:
    - CREATE
    - UPDATE
    resources:
    - sriovnetworknodepolicies
    scope: "*"
  sideEffects: None
  timeoutSeconds: 10
- admissionReviewVersions:
  - v1
  clientConfig:
    caBundle: dGhlIGJ1bmRsZQo=
    service:
      name: operator-webhook-service
      namespace: sriov
      path: /mutating-custom-resource
      port: 443
  failurePolicy: Fail
  matchConditions:
  - expression: has(request.dryRun) && request.dryRun
    name: dry-run
  matchPolicy: Equivalent
  name: dry-run.defaulting.sriovnetwork.openshift.io
  namespaceSelector:
    matchLabels:
      kubernetes.io/metadata.name: sriov
  objectSelector:
    matchLabels:
      sriovnetwork.openshift.io/webhook-test: defaulting
  reinvocationPolicy: Never
  rules:
  - apiGroups:
    - sriovnetwork.openshift.io
    apiVersions:
    - v1
    operations:
    - UPDATE
    resources:
    - sriovoperatorconfigs
    scope: "*"
  sideEffects: None
  timeoutSeconds: 5
---
# operator-webhook
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  annotations:
    admissions.enforcer/disabled: "true"
  labels:
    app.kubernetes.io/managed-by: sriov-operator
  name: sriov-operator-webhook-config
  ownerReferences:
  - apiVersion: v1
    kind: Namespace
    name: sriov
    uid: 0a0b
webhooks:
- admissionReviewVersions:
  - v1
  clientConfig:
    caBundle: dGhlIGJ1bmRsZQo=
    service:
      name: operator-webhook-service
      namespace: sriov
      path: /validating-custom-resource/private
      port: 443
  failurePolicy: Fail
  matchConditions:
  - expression: >-
      request.operation == 'CREATE' || (request.operation != 'DELETE' &&
      !has(oldObject.metadata.deletionTimestamp))
    name: not-under-deletion
  - expression: >-
      request.operation != 'UPDATE' || has(object.spec) != has(oldObject.spec) ||
      (has(object.spec) && object.spec != oldObject.spec)
    name: spec-changed
  - expression: "!(request.operation == 'UPDATE' && request.resource.resource == 'sriovoperatorconfigs' && request.namespace == 'sriov' && request.name == 'default' && has(oldObject.spec) && has(oldObject.spec.enableOperatorWebhook) && oldObject.spec.enableOperatorWebhook == true && !(has(object.spec) && has(object.spec.enableOperatorWebhook) && object.spec.enableOperatorWebhook == true))"
    name: leaves-webhook-on
  matchPolicy: Equivalent
  name: operator-webhook.sriovnetwork.openshift.io
  namespaceSelector:
    matchLabels:
      kubernetes.io/metadata.name: sriov
  objectSelector: {}
  rules:
  - apiGroups:
    - sriovnetwork.openshift.io
    apiVersions:
    - v1
    operations:
    - CREATE
    - UPDATE
    resources:
    - sriovnetworknodepolicies
    - sriovoperatorconfigs
    - sriovnetworkpoolconfigs
    - sriovnetworks
    - sriovibnetworks
    - ovsnetworks
    scope: "*"
  sideEffects: None
  timeoutSeconds: 10
- admissionReviewVersions:
  - v1
  clientConfig:
    caBundle: dGhlIGJ1bmRsZQo=
    service:
      name: operator-webhook-service
      namespace: sriov
      path: /validating-custom-resource/private
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  name: deletions.operator-webhook.sriovnetwork.openshift.io
  namespaceSelector:
    matchLabels:
      kubernetes.io/metadata.name: sriov
  objectSelector: {}
  rules:
  - apiGroups:
    - sriovnetwork.openshift.io
    apiVersions:
    - v1
    operations:
    - DELETE
    resources:
    - sriovnetworknodepolicies
    - sriovnetworkpoolconfigs
    - sriovoperatorconfigs
    scope: "*"
  sideEffects: None
  timeoutSeconds: 2
- admissionReviewVersions:
  - v1
  clientConfig:
    caBundle: dGhlIGJ1bmRsZQo=
    service:
      name: operator-webhook-service
      namespace: sriov
      path: /validating-custom-resource
      port: 443
  failurePolicy: Fail
  matchConditions:
  - expression: has(request.dryRun) && request.dryRun
    name: dry-run
  matchPolicy: Equivalent
  name: dry-run.validating.sriovnetwork.openshift.io
  namespaceSelector:
    matchLabels:
      kubernetes.io/metadata.name: sriov
  objectSelector:
    matchLabels:
      sriovnetwork.openshift.io/webhook-test: validating
  rules:
  - apiGroups:
    - sriovnetwork.openshift.io
    apiVersions:
    - v1
    operations:
    - UPDATE
    resources:
    - sriovoperatorconfigs
    scope: "*"
  sideEffects: None
  timeoutSeconds: 5
- admissionReviewVersions:
  - v1
  clientConfig:
    caBundle: dGhlIGJ1bmRsZQo=
    service:
      name: operator-webhook-service
      namespace: sriov
      path: /validating-custom-resource/private
      port: 443
  failurePolicy: Ignore
  matchConditions:
  - expression: >-
      request.operation == 'CREATE' || (request.operation != 'DELETE' &&
      !has(oldObject.metadata.deletionTimestamp))
    name: not-under-deletion
  - expression: >-
      request.operation != 'UPDATE' || has(object.spec) != has(oldObject.spec) ||
      (has(object.spec) && object.spec != oldObject.spec)
    name: spec-changed
  - expression: >-
      request.operation == 'UPDATE' && request.resource.resource ==
      'sriovoperatorconfigs' && request.namespace == 'sriov' && request.name == 'default' &&
      has(oldObject.spec) && has(oldObject.spec.enableOperatorWebhook) &&
      oldObject.spec.enableOperatorWebhook == true && !(has(object.spec) &&
      has(object.spec.enableOperatorWebhook) && object.spec.enableOperatorWebhook == true)
    name: turns-webhook-off
  matchPolicy: Equivalent
  name: turn-off.operator-webhook.sriovnetwork.openshift.io
  namespaceSelector:
    matchLabels:
      kubernetes.io/metadata.name: sriov
  objectSelector: {}
  rules:
  - apiGroups:
    - sriovnetwork.openshift.io
    apiVersions:
    - v1
    operations:
    - UPDATE
    resources:
    - sriovoperatorconfigs
    scope: "*"
  sideEffects: None
  timeoutSeconds: 5
- admissionReviewVersions:
  - v1
  clientConfig:
    caBundle: dGhlIGJ1bmRsZQo=
    service:
      name: operator-webhook-service
      namespace: sriov
      path: /validating-custom-resource
      port: 443
  failurePolicy: Fail
  matchConditions:
  - expression: >-
      request.operation == 'CREATE' || (request.operation != 'DELETE' &&
      !has(oldObject.metadata.deletionTimestamp))
    name: not-under-deletion
  - expression: >-
      request.operation != 'UPDATE' || has(object.spec) != has(oldObject.spec) ||
      (has(object.spec) && object.spec != oldObject.spec)
    name: spec-changed
  matchPolicy: Equivalent
  name: other-namespaces.operator-webhook.sriovnetwork.openshift.io
  namespaceSelector:
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values:
      - sriov
  objectSelector: {}
  rules:
  - apiGroups:
    - sriovnetwork.openshift.io
    apiVersions:
    - v1
    operations:
    - CREATE
    - UPDATE
    resources:
    - sriovnetworknodepolicies
    - sriovoperatorconfigs
    - sriovnetworkpoolconfigs
    - sriovnetworks
    - sriovibnetworks
    - ovsnetworks
    scope: "*"
  sideEffects: None
  timeoutSeconds: 10
---
# injector
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/managed-by: sriov-operator
  name: network-resources-injector-service
  namespace: sriov
  ownerReferences:
  - apiVersion: sriovnetwork.openshift.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: SriovOperatorConfig
    name: default
    uid: 0c0f
spec:
  ports:
  - port: 443
    protocol: TCP
    targetPort: webhook
  selector:
    app.kubernetes.io/name: sriov-operator
---
# injector
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  annotations:
    admissions.enforcer/disabled: "true"
  labels:
    app.kubernetes.io/managed-by: sriov-operator
  name: network-resources-injector-config
  ownerReferences:
  - apiVersion: v1
    kind: Namespace
    name: sriov
    uid: 0a0b
webhooks:
- admissionReviewVersions:
  - v1
  clientConfig:
    caBundle: dGhlIGJ1bmRsZQo=
    service:
      name: network-resources-injector-service
      namespace: sriov
      path: /mutate
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  name: network-resources-injector-config.k8s.io
  namespaceSelector:
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values:
      - kube-system
      - sriov
  objectSelector: {}
  reinvocationPolicy: IfNeeded
  rules:
  - apiGroups:
    - apps
    - ""
    apiVersions:
    - v1
    operations:
    - CREATE
    resources:
    - pods
    scope: "*"
  sideEffects: None
  timeoutSeconds: 10
- admissionReviewVersions:
  - v1
  clientConfig:
    caBundle: dGhlIGJ1bmRsZQo=
    service:
      name: network-resources-injector-service
      namespace: sriov
      path: /mutate
      port: 443
  failurePolicy: Fail
  matchConditions:
  - expression: has(request.dryRun) && request.dryRun
    name: dry-run
  matchPolicy: Equivalent
  name: dry-run.injector.sriovnetwork.openshift.io
  namespaceSelector:
    matchLabels:
      kubernetes.io/metadata.name: sriov
  objectSelector:
    matchLabels:
      sriovnetwork.openshift.io/webhook-test: injector
  reinvocationPolicy: Never
  rules:
  - apiGroups:
    - sriovnetwork.openshift.io
    apiVersions:
    - v1
    operations:
    - UPDATE
    resources:
    - sriovoperatorconfigs
    scope: "*"
  sideEffects: None
  timeoutSeconds: 5
- admissionReviewVersions:
  - v1
  clientConfig:
    caBundle: dGhlIGJ1bmRsZQo=
    service:
      name: network-resources-injector-service
      namespace: sriov
      path: /mutate
      port: 443
  failurePolicy: Fail
  matchConditions:
  - expression: "false"
    name: requires-injector
  matchPolicy: Equivalent
  name: required.network-resources-injector-config.k8s.io
  namespaceSelector:
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values:
      - kube-system
      - sriov
  objectSelector: {}
  reinvocationPolicy: Never
  rules:
  - apiGroups:
    - apps
    - ""
    apiVersions:
    - v1
    operations:
    - CREATE
    resources:
    - pods
    scope: "*"
  sideEffects: None
  timeoutSeconds: 10
---
# injector, created once
apiVersion: v1
data:
  config.json: |
    {
      "features": {
        "enableHugePageDownApi": true
      }
    }
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/managed-by: sriov-operator
  name: nri-control-switches
  namespace: sriov
  ownerReferences:
  - apiVersion: sriovnetwork.openshift.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: SriovOperatorConfig
    name: default
    uid: 0c0f
---
# config-daemon
apiVersion: apps/v1
kind: DaemonSet
metadata:
  annotations:
    release.openshift.io/version: "4.20.0"
  labels:
    app.kubernetes.io/managed-by: sriov-operator
  name: sriov-network-config-daemon
  namespace: sriov
  ownerReferences:
  - apiVersion: sriovnetwork.openshift.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: SriovOperatorConfig
    name: default
    uid: 0c0f
spec:
  minReadySeconds: 30
  selector:
    matchLabels:
      app: sriov-network-config-daemon
  template:
    metadata:
      annotations:
        kubectl.kubernetes.io/default-container: sriov-network-config-daemon
        openshift.io/required-scc: privileged
      labels:
        app: sriov-network-config-daemon
        component: network
        openshift.io/component: network
        type: infra
    spec:
      containers:
      - args:
        - start
        - --use-systemd-service
        command:
        - sriov-network-config-daemon
        env:
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        - name: NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: CLUSTER_TYPE
          value: kubernetes
        - name: DEV_MODE
          value: ""
        image: example.com/config-daemon
        lifecycle:
          preStop:
            exec:
              command:
              - /bindata/scripts/clean-k8s-services.sh
        name: sriov-network-config-daemon
        resources:
          requests:
            cpu: 100m
            memory: 100Mi
        securityContext:
          privileged: true
          readOnlyRootFilesystem: true
        volumeMounts:
        - mountPath: /host
          name: host
        - mountPath: /tmp
          name: tmp
      hostNetwork: true
      hostPID: true
      initContainers:
      - args:
        - --no-sleep
        image: example.com/sriov-cni
        name: sriov-cni
        resources:
          requests:
            cpu: 10m
            memory: 10Mi
        securityContext:
          privileged: true
        volumeMounts:
        - mountPath: /host/opt/cni/bin
          name: cnibin
        - mountPath: /host/etc/os-release
          name: os-release
          readOnly: true
      - args:
        - --no-sleep
        image: example.com/ib-sriov-cni
        name: sriov-infiniband-cni
        resources:
          requests:
            cpu: 10m
            memory: 10Mi
        securityContext:
          privileged: true
        volumeMounts:
        - mountPath: /host/opt/cni/bin
          name: cnibin
        - mountPath: /host/etc/os-release
          name: os-release
          readOnly: true
      - command:
        - /bin/bash
        - -c
        - |
          set -e
          if [ ! -f /host/usr/share/hwdata/pci.ids ]; then
            mkdir -p /host/usr/share/hwdata/
            cp /usr/share/hwdata/pci.ids /host/usr/share/hwdata/pci.ids
          fi
          mkdir -p /host/var/lib/sriov/
          binary=/host/var/lib/sriov/sriov-network-config-daemon
          cp /usr/bin/sriov-network-config-daemon "$binary.new"
          chcon -t bin_t "$binary.new" || true
          mv -f "$binary.new" "$binary"
        image: example.com/config-daemon
        name: sriov-service-copy
        resources:
          requests:
            cpu: 10m
            memory: 10Mi
        securityContext:
          privileged: true
        volumeMounts:
        - mountPath: /host
          name: host
      nodeSelector:
        kubernetes.io/os: linux
        node-role.kubernetes.io/worker: ""
      priorityClassName: system-node-critical
      serviceAccountName: sriov-network-config-daemon
      tolerations:
      - operator: Exists
      volumes:
      - hostPath:
          path: /
        name: host
      - hostPath:
          path: /var/lib/cni/bin
        name: cnibin
      - hostPath:
          path: /etc/os-release
          type: File
        name: os-release
      - emptyDir: {}
        name: tmp
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 33%
    type: RollingUpdate
---
# device-plugin
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/managed-by: sriov-operator
  name: sriov-device-plugin
  namespace: sriov
  ownerReferences:
  - apiVersion: sriovnetwork.openshift.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: SriovOperatorConfig
    name: default
    uid: 0c0f
---
# device-plugin
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/managed-by: sriov-operator
  name: sriov-operator-device-plugin
  namespace: sriov
  ownerReferences:
  - apiVersion: sriovnetwork.openshift.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: SriovOperatorConfig
    name: default
    uid: 0c0f
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: sriov-operator-device-plugin
subjects:
- kind: ServiceAccount
  name: sriov-device-plugin
  namespace: sriov
---
# device-plugin
apiVersion: apps/v1
kind: DaemonSet
metadata:
  annotations:
    kubernetes.io/description: Offers SR-IOV virtual functions to the kubelet of each node.
    release.openshift.io/version: "4.20.0"
  labels:
    app.kubernetes.io/managed-by: sriov-operator
  name: sriov-device-plugin
  namespace: sriov
  ownerReferences:
  - apiVersion: sriovnetwork.openshift.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: SriovOperatorConfig
    name: default
    uid: 0c0f
spec:
  minReadySeconds: 30
  selector:
    matchLabels:
      app: sriov-device-plugin
  template:
    metadata:
      labels:
        app: sriov-device-plugin
        component: network
        init-container-enabled: "true"
        openshift.io/component: network
        type: infra
    spec:
      containers:
      - args:
        - --log-level=10
        - --resource-prefix=openshift.io
        - --config-file=/etc/pcidp/$(NODE_NAME)
        env:
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        image: example.com/device-plugin
        name: sriov-device-plugin
        resources:
          requests:
            cpu: 10m
            memory: 50Mi
        securityContext:
          privileged: true
          readOnlyRootFilesystem: true
        volumeMounts:
        - mountPath: /var/lib/kubelet/device-plugins
          name: devicesock
          readOnly: false
        - mountPath: /var/lib/kubelet/plugins_registry
          name: plugins-registry
          readOnly: false
        - mountPath: /etc/pcidp/
          name: config-volume
          readOnly: true
        - mountPath: /var/run/k8s.cni.cncf.io/devinfo/dp
          name: device-info
      hostNetwork: true
      initContainers:
      - command:
        - sriov-network-config-daemon
        - wait-for-config
        - --pod-name=$(POD_NAME)
        - --pod-namespace=$(POD_NAMESPACE)
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        image: example.com/config-daemon
        name: sriov-device-plugin-init
      nodeSelector:
        kubernetes.io/os: linux
        sriovnetwork.openshift.io/device-plugin: Enabled
      priorityClassName: system-node-critical
      serviceAccountName: sriov-device-plugin
      tolerations:
      - operator: Exists
      volumes:
      - hostPath:
          path: /var/lib/kubelet/device-plugins
        name: devicesock
      - hostPath:
          path: /var/lib/kubelet/plugins_registry
        name: plugins-registry
      - configMap:
          name: device-plugin-config
        name: config-volume
      - hostPath:
          path: /var/run/k8s.cni.cncf.io/devinfo/dp
          type: DirectoryOrCreate
        name: device-info
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 33%
    type: RollingUpdate
# metrics-exporter: off
# machine-config: off
