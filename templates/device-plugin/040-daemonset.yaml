{% set pods = settings.daemon_sets.devicePlugin %}
# The device plugin reports a fixed path in plugins_registry, which a kubelet with another directory cannot open.
# Without that mount, it registers in /var/lib/kubelet/device-plugins, which each kubelet has.
{% set has_registry = settings.kubelet_root_dir == "/var/lib/kubelet" %}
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
  # The pod has no readiness probe, so it is ready until its program crashes.
  minReadySeconds: 30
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
        init-container-enabled: {{ "true" if gates.blockDevicePluginUntilConfigured else "false" }}
    spec:
      hostNetwork: true
      nodeSelector: {{ node_selector }}
      tolerations: {{ pods.tolerations | default([{"operator": "Exists"}]) }}
      serviceAccountName: sriov-device-plugin
      priorityClassName: {{ pods.priorityClassName | default("system-node-critical") }}
      imagePullSecrets: {{ image_pull_secrets }}
      {% if gates.blockDevicePluginUntilConfigured %}
      initContainers:
        - name: sriov-device-plugin-init
          image: {{ settings.images.config_daemon }}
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
          resources: {{ pods.otherResources | default(none) }}
      {% endif %}
      containers:
        - name: sriov-device-plugin
          image: {{ settings.images.device_plugin }}
          args:
            - --log-level=10
            - {{ "--resource-prefix=" ~ settings.resource_prefix }}
            - --config-file=/etc/pcidp/$(NODE_NAME)
            {% if config.useCDI | default(false) %}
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
          resources: {{ pods.resources | default({"requests": {"cpu": "10m", "memory": "50Mi"}}) }}
          volumeMounts:
            - name: devicesock
              mountPath: /var/lib/kubelet/device-plugins
              readOnly: false
            {% if has_registry %}
            - name: plugins-registry
              mountPath: /var/lib/kubelet/plugins_registry
              readOnly: false
            {% endif %}
            - name: config-volume
              mountPath: /etc/pcidp/
              readOnly: true
            - name: device-info
              mountPath: /var/run/k8s.cni.cncf.io/devinfo/dp
            {% if config.useCDI | default(false) %}
            - name: dynamic-cdi
              mountPath: /var/run/cdi
            {% endif %}
      volumes:
        - name: devicesock
          hostPath:
            path: /var/lib/kubelet/device-plugins
        {% if has_registry %}
        - name: plugins-registry
          hostPath:
            path: /var/lib/kubelet/plugins_registry
        {% endif %}
        - name: config-volume
          configMap:
            name: device-plugin-config
        - name: device-info
          hostPath:
            path: /var/run/k8s.cni.cncf.io/devinfo/dp
            type: DirectoryOrCreate
        {% if config.useCDI | default(false) %}
        - name: dynamic-cdi
          hostPath:
            path: /var/run/cdi
            type: DirectoryOrCreate
        {% endif %}
