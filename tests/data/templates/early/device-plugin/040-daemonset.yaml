apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: sriov-device-plugin
  namespace: {{ namespace }}
  annotations:
    kubernetes.io/description: Offers SR-IOV virtual functions to the kubelet of each node.
    release.openshift.io/version: {{ release_version }}
spec:
  selector:
    matchLabels:
      app: sriov-device-plugin
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 33%
  template:
    metadata:
      labels:
        app: sriov-device-plugin
        component: network
        type: infra
        openshift.io/component: network
        init-container-enabled: {{ "true" if init_image else "false" }}
    spec:
      hostNetwork: true
      nodeSelector: {{ node_selector }}
      tolerations:
        - operator: Exists
      serviceAccountName: sriov-device-plugin
      priorityClassName: system-node-critical
      imagePullSecrets: {{ image_pull_secrets }}
      {% if init_image %}
      initContainers:
        - name: sriov-device-plugin-init
          image: {{ init_image }}
          command:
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
      {% endif %}
      containers:
        - name: sriov-device-plugin
          image: {{ image }}
          args:
            - --log-level=10
            - {{ "--resource-prefix=" ~ resource_prefix }}
            - --config-file=/etc/pcidp/$(NODE_NAME)
            {% if use_cdi %}
            - --use-cdi
            {% endif %}
          env:
            - name: NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
          securityContext:
            privileged: true
            readOnlyRootFilesystem: true
          resources:
            requests:
              cpu: 10m
              memory: 50Mi
          volumeMounts:
            - name: devicesock
              mountPath: /var/lib/kubelet/device-plugins
              readOnly: false
            - name: plugins-registry
              mountPath: /var/lib/kubelet/plugins_registry
              readOnly: false
            - name: config-volume
              mountPath: /etc/pcidp/
              readOnly: true
            - name: device-info
              mountPath: /var/run/k8s.cni.cncf.io/devinfo/dp
            {% if use_cdi %}
            - name: dynamic-cdi
              mountPath: /var/run/cdi
            {% endif %}
      volumes:
        - name: devicesock
          hostPath:
            path: /var/lib/kubelet/device-plugins
        - name: plugins-registry
          hostPath:
            path: /var/lib/kubelet/plugins_registry
        - name: config-volume
          configMap:
            name: device-plugin-config
        - name: device-info
          hostPath:
            path: /var/run/k8s.cni.cncf.io/devinfo/dp
            type: DirectoryOrCreate
        {% if use_cdi %}
        - name: dynamic-cdi
          hostPath:
            path: /var/run/cdi
            type: DirectoryOrCreate
        {% endif %}
