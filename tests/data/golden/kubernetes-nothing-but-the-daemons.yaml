# operator-webhook: off
# injector: off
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
        init-container-enabled: "false"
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
