# The objects that the upstream operator creates for a config with both webhooks, for the tests of a migration. The test adds the
# uid of the owner and the CA bundle.
apiVersion: v1
kind: Service
metadata: {name: network-resources-injector-service}
spec:
  ports: [{port: 443, targetPort: 6443}]
  selector: {app: network-resources-injector}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: network-resources-injector-sa}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: network-resources-injector}
rules:
  - {apiGroups: [k8s.cni.cncf.io], resources: [network-attachment-definitions], verbs: [watch, list, get]}
  - {apiGroups: [""], resources: [configmaps], verbs: [watch, list, get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: network-resources-injector-role-binding}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: network-resources-injector}
subjects:
  - {kind: ServiceAccount, name: network-resources-injector-sa, namespace: sriov-network-operator}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: network-resources-injector-config}
webhooks:
  - name: network-resources-injector-config.k8s.io
    sideEffects: None
    admissionReviewVersions: [v1, v1beta1]
    failurePolicy: Ignore
    clientConfig:
      service: {name: network-resources-injector-service, namespace: sriov-network-operator, path: /mutate}
    rules:
      - {operations: [CREATE], apiGroups: [apps, ""], apiVersions: [v1], resources: [pods]}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: nri-control-switches}
data:
  config.json: |
    {"features": {"enableHugePageDownApi": true}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: network-resources-injector-allow-traffic-api-server}
spec:
  podSelector: {matchLabels: {app: network-resources-injector}}
  policyTypes: [Ingress, Egress]
  ingress: [{ports: [{port: 6443, protocol: TCP}]}]
  egress: [{ports: [{port: 6443, protocol: TCP}]}]
---
apiVersion: v1
kind: Service
metadata: {name: operator-webhook-service}
spec:
  ports: [{port: 443, targetPort: 6443}]
  selector: {app: operator-webhook}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: operator-webhook-sa}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: operator-webhook}
rules:
  - {apiGroups: [""], resources: [nodes, configmaps], verbs: [get, list, watch]}
  - {apiGroups: [sriovnetwork.openshift.io], resources: ["*"], verbs: [get, list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: operator-webhook-role-binding}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: operator-webhook}
subjects:
  - {kind: ServiceAccount, name: operator-webhook-sa, namespace: sriov-network-operator}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: sriov-operator-webhook-config}
webhooks:
  - name: operator-webhook.sriovnetwork.openshift.io
    sideEffects: None
    admissionReviewVersions: [v1, v1beta1]
    failurePolicy: Fail
    clientConfig:
      service: {name: operator-webhook-service, namespace: sriov-network-operator, path: /mutating-custom-resource}
    rules:
      - {operations: [CREATE, UPDATE], apiGroups: [sriovnetwork.openshift.io], apiVersions: [v1], resources: [sriovnetworknodepolicies]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: sriov-operator-webhook-config}
webhooks:
  - name: operator-webhook.sriovnetwork.openshift.io
    sideEffects: None
    admissionReviewVersions: [v1, v1beta1]
    failurePolicy: Fail
    clientConfig:
      service: {name: operator-webhook-service, namespace: sriov-network-operator, path: /validating-custom-resource}
    rules:
      - {operations: [CREATE, UPDATE, DELETE], apiGroups: [sriovnetwork.openshift.io], apiVersions: [v1], resources: [sriovnetworknodepolicies]}
      - {operations: [CREATE, UPDATE, DELETE], apiGroups: [sriovnetwork.openshift.io], apiVersions: [v1], resources: [sriovnetworkpoolconfigs]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: operator-webhook-allow-traffic-api-server}
spec:
  podSelector: {matchLabels: {app: operator-webhook}}
  policyTypes: [Ingress, Egress]
  ingress: [{ports: [{port: 6443, protocol: TCP}]}]
  egress: [{ports: [{port: 6443, protocol: TCP}]}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: operator-webhook
  labels: {app: operator-webhook}
  annotations: {kubernetes.io/description: "The admission controller of the operator\n", release.openshift.io/version: ""}
spec:
  selector: {matchLabels: {app: operator-webhook}}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: 33%}}
  template:
    metadata:
      labels: {app: operator-webhook}
      annotations: {openshift.io/required-scc: restricted-v2}
    spec:
      serviceAccountName: operator-webhook-sa
      containers:
        - name: webhook-server
          image: example.com/old-webhook:test
          command: [webhook]
          args: [start, --port=6443]
          volumeMounts: [{name: tls, mountPath: /etc/tls, readOnly: true}]
      volumes: [{name: tls, secret: {secretName: operator-webhook-cert}}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: sriov-network-config-daemon
  annotations: {release.openshift.io/version: ""}
spec:
  selector: {matchLabels: {app: sriov-network-config-daemon}}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: 33%}}
  template:
    metadata:
      labels: {app: sriov-network-config-daemon, component: network, type: infra, openshift.io/component: network}
      annotations: {kubectl.kubernetes.io/default-container: sriov-network-config-daemon, openshift.io/required-scc: privileged}
    spec:
      hostNetwork: true
      hostPID: true
      nodeSelector: {kubernetes.io/os: linux, node-role.kubernetes.io/worker: ""}
      tolerations: [{operator: Exists}]
      serviceAccountName: sriov-network-config-daemon
      priorityClassName: system-node-critical
      initContainers:
        - name: sriov-cni
          image: example.com/sriov-cni:test
          args: [--no-sleep]
          securityContext: {privileged: true}
          resources: {requests: {cpu: 10m, memory: 10Mi}}
          volumeMounts: &cni
            - {name: cnibin, mountPath: /host/opt/cni/bin}
            - {name: os-release, mountPath: /host/etc/os-release, readOnly: true}
        - name: sriov-infiniband-cni
          image: example.com/ib-sriov-cni:test
          args: [--no-sleep]
          securityContext: {privileged: true}
          resources: {requests: {cpu: 10m, memory: 10Mi}}
          volumeMounts: *cni
        - name: ovs-cni
          image: example.com/ovs-cni:test
          command: [/bin/sh, -c]
          args:
            - "cp /ovs /host/opt/cni/bin/ovs && cp /ovs-mirror-producer /host/opt/cni/bin/ovs-mirror-producer && cp /ovs-mirror-consumer /host/opt/cni/bin/ovs-mirror-consumer\n"
          securityContext: {privileged: true}
          resources: {requests: {cpu: 10m, memory: 10Mi}}
          volumeMounts: *cni
        - name: rdma-cni
          image: example.com/rdma-cni:test
          args: [--no-sleep]
          securityContext: {privileged: true}
          resources: {requests: {cpu: 10m, memory: 10Mi}}
          volumeMounts: *cni
      containers:
        - name: sriov-network-config-daemon
          image: example.com/sriov-network-config-daemon:test
          command: [sriov-network-config-daemon]
          args: [start]
          env:
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: CLUSTER_TYPE, value: kubernetes}
            - {name: DEV_MODE, value: ""}
          securityContext: {privileged: true, readOnlyRootFilesystem: true}
          resources: {requests: {cpu: 100m, memory: 100Mi}}
          volumeMounts:
            - {name: host, mountPath: /host}
            - {name: tmp, mountPath: /tmp}
          lifecycle: {preStop: {exec: {command: [/bindata/scripts/clean-k8s-services.sh]}}}
      volumes:
        - {name: host, hostPath: {path: /}}
        - {name: cnibin, hostPath: {path: /var/lib/cni/bin}}
        - {name: os-release, hostPath: {path: /etc/os-release, type: File}}
        - {name: tmp, emptyDir: {}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: sriov-device-plugin}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: sriov-plugin}
rules:
  - {apiGroups: [security.openshift.io], resources: [securitycontextconstraints], resourceNames: [privileged], verbs: [use]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: sriov-device-plugin}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: sriov-plugin}
subjects:
  - {kind: ServiceAccount, name: sriov-device-plugin, namespace: sriov-network-operator}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: sriov-device-plugin
  annotations: {kubernetes.io/description: "Runs the device plugin\n", release.openshift.io/version: ""}
spec:
  selector: {matchLabels: {app: sriov-device-plugin}}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: 33%}}
  template:
    metadata:
      labels: {app: sriov-device-plugin, component: network, type: infra, openshift.io/component: network, init-container-enabled: "false"}
    spec:
      hostNetwork: true
      # Old settings that the config no longer contains. The upstream operator does not remove them.
      nodeSelector: {kubernetes.io/os: linux, sriovnetwork.openshift.io/device-plugin: Enabled, left: behind}
      imagePullSecrets: [{name: gone}]
      tolerations: [{operator: Exists}]
      serviceAccountName: sriov-device-plugin
      priorityClassName: system-node-critical
      containers:
        - name: sriov-device-plugin
          image: example.com/sriov-device-plugin:test
          args: [--log-level=10, --resource-prefix=openshift.io, --config-file=/etc/pcidp/$(NODE_NAME), --use-cdi]
          env:
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          securityContext: {privileged: true, readOnlyRootFilesystem: true}
          resources: {requests: {cpu: 10m, memory: 50Mi}}
          volumeMounts:
            - {name: devicesock, mountPath: /var/lib/kubelet/device-plugins}
            - {name: plugins-registry, mountPath: /var/lib/kubelet/plugins_registry}
            - {name: config-volume, mountPath: /etc/pcidp/, readOnly: true}
            - {name: device-info, mountPath: /var/run/k8s.cni.cncf.io/devinfo/dp}
            - {name: dynamic-cdi, mountPath: /var/run/cdi}
      volumes:
        - {name: devicesock, hostPath: {path: /var/lib/kubelet/device-plugins}}
        - {name: plugins-registry, hostPath: {path: /var/lib/kubelet/plugins_registry}}
        - {name: config-volume, configMap: {name: device-plugin-config}}
        - {name: device-info, hostPath: {path: /var/run/k8s.cni.cncf.io/devinfo/dp, type: DirectoryOrCreate}}
        - {name: dynamic-cdi, hostPath: {path: /var/run/cdi, type: DirectoryOrCreate}}
