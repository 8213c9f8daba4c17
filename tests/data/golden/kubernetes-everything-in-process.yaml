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
  failurePolicy: Fail
  matchConditions:
  - expression: >-
      has(object.metadata.annotations) && ("k8s.v1.cni.cncf.io/networks" in
      object.metadata.annotations &&
      !object.metadata.annotations["k8s.v1.cni.cncf.io/networks"].matches("^(\\s*\\[\\s*\\]\\s*)?$") || "v1.multus-cni.io/default-network" in
      object.metadata.annotations &&
      object.metadata.annotations["v1.multus-cni.io/default-network"] != "")
    name: include-networks-annotation
  matchPolicy: Equivalent
  name: network-resources-injector-config.k8s.io
  namespaceSelector:
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values:
      - kube-system
      - openshift-monitoring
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
        - --disable-plugins=mellanox
        - --parallel-nic-config
        - --manage-software-bridges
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
          value: "TRUE"
        - name: USE_EXTERNAL_DRAINER
          value: "true"
        - name: A
          value: "007"
        - name: B
          value: "a: \"b\" \\ #"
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
      imagePullSecrets:
      - name: one
      - name: "123"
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
      - args:
        - |
          cp /ovs /host/opt/cni/bin/ovs && cp /ovs-mirror-producer /host/opt/cni/bin/ovs-mirror-producer && cp /ovs-mirror-consumer /host/opt/cni/bin/ovs-mirror-consumer
        command:
        - /bin/sh
        - -c
        image: example.com/ovs-cni
        name: ovs-cni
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
        image: example.com/rdma-cni
        name: rdma-cni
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
      nodeSelector:
        example.com/sriov: "true"
      priorityClassName: system-node-critical
      serviceAccountName: sriov-network-config-daemon
      tolerations:
      - operator: Exists
      volumes:
      - hostPath:
          path: /
        name: host
      - hostPath:
          path: /opt/cni/bin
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
        - --use-cdi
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
        - mountPath: /var/run/cdi
          name: dynamic-cdi
      hostNetwork: true
      imagePullSecrets:
      - name: one
      - name: "123"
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
        example.com/sriov: "true"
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
      - hostPath:
          path: /var/run/cdi
          type: DirectoryOrCreate
        name: dynamic-cdi
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 33%
    type: RollingUpdate
---
# metrics-exporter
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/managed-by: sriov-operator
  name: metrics-exporter-sa
  namespace: sriov
  ownerReferences:
  - apiVersion: sriovnetwork.openshift.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: SriovOperatorConfig
    name: default
    uid: 0c0f
---
# metrics-exporter
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/managed-by: sriov-operator
  name: sriov-operator-metrics-exporter
  ownerReferences:
  - apiVersion: v1
    kind: Namespace
    name: sriov
    uid: 0a0b
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:auth-delegator
subjects:
- kind: ServiceAccount
  name: metrics-exporter-sa
  namespace: sriov
---
# metrics-exporter
apiVersion: v1
kind: Service
metadata:
  annotations:
    prometheus.io/target: "true"
  labels:
    app.kubernetes.io/managed-by: sriov-operator
    name: sriov-network-metrics-exporter-service
  name: sriov-network-metrics-exporter-service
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
  - name: sriov-network-metrics
    port: 9110
    protocol: TCP
    targetPort: 9110
  selector:
    app: sriov-network-metrics-exporter
---
# metrics-exporter
apiVersion: apps/v1
kind: DaemonSet
metadata:
  labels:
    app: sriov-network-metrics-exporter
    app.kubernetes.io/managed-by: sriov-operator
  name: sriov-network-metrics-exporter
  namespace: sriov
  ownerReferences:
  - apiVersion: sriovnetwork.openshift.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: SriovOperatorConfig
    name: default
    uid: 0c0f
spec:
  selector:
    matchLabels:
      app: sriov-network-metrics-exporter
  template:
    metadata:
      annotations:
        kube-rbac-proxy-config: "authorization: {static: [{verb: get, path: /metrics, user: {name: 'system:serviceaccount:sriov:metrics-exporter-reader'}}]}"
      labels:
        app: sriov-network-metrics-exporter
    spec:
      containers:
      - args:
        - --web.listen-address=127.0.0.1:9110
        - --path.kubecgroup=/sys/fs/cgroup
        - --path.sysbuspci=/host/sys/bus/pci/devices/
        - --path.sysclassnet=/host/sys/class/net/
        - --path.cpucheckpoint=/host/cpu_manager_state
        - --path.kubeletsocket=/host/pod-resources/kubelet.sock
        - --collector.kubepoddevice=true
        - --collector.vfstatspriority=netlink,sysfs
        image: example.com/metrics-exporter
        imagePullPolicy: IfNotPresent
        name: metrics-exporter
        resources:
          requests:
            cpu: 100m
            memory: 100Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        volumeMounts:
        - mountPath: /host/pod-resources
          name: kubeletsocket
          readOnly: true
        - mountPath: /host/sys/bus/pci/devices
          name: sysbuspcidevices
          readOnly: true
        - mountPath: /host/sys/devices
          name: sysdevices
          readOnly: true
        - mountPath: /host/sys/class/net
          name: sysclassnet
          readOnly: true
        - mountPath: /host/cpu_manager_state
          name: cpucheckpoint
          readOnly: true
      - args:
        - --logtostderr
        - --secure-listen-address=[$(HOST_IP)]:9110
        - >-
          --tls-cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA
        - --tls-min-version=VersionTLS12
        - --tls-curve-preferences=29,23
        - --upstream=http://127.0.0.1:9110/
        - --allow-paths=/metrics
        - --config-file=/etc/kube-rbac-proxy/config.yaml
        - --tls-private-key-file=/etc/metrics/tls.key
        - --tls-cert-file=/etc/metrics/tls.crt
        env:
        - name: HOST_IP
          valueFrom:
            fieldRef:
              fieldPath: status.hostIP
        image: example.com/kube-rbac-proxy
        imagePullPolicy: IfNotPresent
        name: kube-rbac-proxy
        ports:
        - containerPort: 9110
          name: https-metrics
          protocol: TCP
        resources:
          requests:
            cpu: 10m
            memory: 20Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
        volumeMounts:
        - mountPath: /etc/metrics
          name: metrics-certs
          readOnly: true
        - mountPath: /etc/kube-rbac-proxy
          name: proxy-config
          readOnly: true
      hostNetwork: true
      imagePullSecrets:
      - name: one
      - name: "123"
      nodeSelector:
        example.com/sriov: "true"
      priorityClassName: system-node-critical
      restartPolicy: Always
      serviceAccountName: metrics-exporter-sa
      tolerations:
      - operator: Exists
      volumes:
      - hostPath:
          path: /var/lib/kubelet/pod-resources
          type: Directory
        name: kubeletsocket
      - hostPath:
          path: /var/lib/kubelet/cpu_manager_state
          type: File
        name: cpucheckpoint
      - hostPath:
          path: /sys/class/net
          type: Directory
        name: sysclassnet
      - hostPath:
          path: /sys/bus/pci/devices
          type: Directory
        name: sysbuspcidevices
      - hostPath:
          path: /sys/devices
          type: Directory
        name: sysdevices
      - name: metrics-certs
        secret:
          defaultMode: 420
          secretName: metrics-exporter-cert
      - downwardAPI:
          items:
          - fieldRef:
              fieldPath: metadata.annotations['kube-rbac-proxy-config']
            path: config.yaml
        name: proxy-config
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 51%
    type: RollingUpdate
---
# metrics-exporter
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/managed-by: sriov-operator
  name: sriov-operator-prometheus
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
  name: sriov-operator-prometheus
subjects:
- kind: ServiceAccount
  name: prometheus-k8s
  namespace: monitoring
---
# metrics-exporter
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  labels:
    app.kubernetes.io/managed-by: sriov-operator
  name: sriov-network-metrics-exporter
  namespace: sriov
  ownerReferences:
  - apiVersion: sriovnetwork.openshift.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: SriovOperatorConfig
    name: default
    uid: 0c0f
spec:
  endpoints:
  - authorization:
      credentials:
        key: token
        name: metrics-exporter-reader-token
    honorLabels: true
    interval: 30s
    port: sriov-network-metrics
    relabelings:
    - action: replace
      sourceLabels:
      - __meta_kubernetes_pod_node_name
      targetLabel: node
    - action: labeldrop
      regex: pod
    - action: labeldrop
      regex: container
    - action: labeldrop
      regex: namespace
    scheme: https
    tlsConfig:
      ca:
        secret:
          key: ca.crt
          name: metrics-exporter-cert
      insecureSkipVerify: false
      serverName: sriov-network-metrics-exporter-service.sriov.svc
  namespaceSelector:
    matchNames:
    - sriov
  selector:
    matchLabels:
      name: sriov-network-metrics-exporter-service
---
# metrics-exporter
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  labels:
    app.kubernetes.io/managed-by: sriov-operator
  name: sriov-vf-rules
  namespace: sriov
  ownerReferences:
  - apiVersion: sriovnetwork.openshift.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: SriovOperatorConfig
    name: default
    uid: 0c0f
spec:
  groups:
  - interval: 30s
    name: sriov-network-metrics-operator.rules
    rules:
    - expr: |
        sriov_vf_tx_packets * on (pciAddr,node) group_left(pod,namespace,dev_type) sriov_kubepoddevice
      record: network:sriov_vf_tx_packets
    - expr: |
        sriov_vf_rx_packets * on (pciAddr,node) group_left(pod,namespace,dev_type) sriov_kubepoddevice
      record: network:sriov_vf_rx_packets
    - expr: |
        sriov_vf_tx_bytes * on (pciAddr,node) group_left(pod,namespace,dev_type) sriov_kubepoddevice
      record: network:sriov_vf_tx_bytes
    - expr: |
        sriov_vf_rx_bytes * on (pciAddr,node) group_left(pod,namespace,dev_type) sriov_kubepoddevice
      record: network:sriov_vf_rx_bytes
    - expr: |
        sriov_vf_tx_dropped * on (pciAddr,node) group_left(pod,namespace,dev_type) sriov_kubepoddevice
      record: network:sriov_vf_tx_dropped
    - expr: |
        sriov_vf_rx_dropped * on (pciAddr,node) group_left(pod,namespace,dev_type) sriov_kubepoddevice
      record: network:sriov_vf_rx_dropped
    - expr: |
        sriov_vf_rx_broadcast * on (pciAddr,node) group_left(pod,namespace,dev_type) sriov_kubepoddevice
      record: network:sriov_vf_rx_broadcast
    - expr: |
        sriov_vf_rx_multicast * on (pciAddr,node) group_left(pod,namespace,dev_type) sriov_kubepoddevice
      record: network:sriov_vf_rx_multicast
# machine-config: off
