{% set pods = settings.daemon_sets.configDaemon %}
{% set systemd = config.configurationMode | default("daemon") == "systemd" %}
{% set disabled_plugins = config.disablePlugins | default([]) | sort | unique | join(",") %}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: sriov-network-config-daemon
  namespace: {{ namespace }}
  annotations:
    release.openshift.io/version: {{ release_version }}
spec:
  selector:
    matchLabels:
      app: sriov-network-config-daemon
  # The pod has no readiness probe, so it is ready until its program crashes.
  minReadySeconds: 30
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 33%
  template:
    metadata:
      labels:
        app: sriov-network-config-daemon
        component: network
        type: infra
        openshift.io/component: network
      annotations:
        kubectl.kubernetes.io/default-container: sriov-network-config-daemon
        openshift.io/required-scc: privileged
    spec:
      hostNetwork: true
      hostPID: true
      nodeSelector: {{ worker_selector }}
      tolerations: {{ pods.tolerations | default([{"operator": "Exists"}]) }}
      serviceAccountName: sriov-network-config-daemon
      priorityClassName: {{ pods.priorityClassName | default("system-node-critical") }}
      imagePullSecrets: {{ image_pull_secrets }}
      initContainers:
        {% for plugin in [
          {"name": "sriov-cni", "image": settings.images.sriov_cni},
          {"name": "sriov-infiniband-cni", "image": settings.images.infiniband_cni},
          {"name": "ovs-cni", "image": settings.images.ovs_cni},
          {"name": "rdma-cni", "image": settings.images.rdma_cni},
        ] if plugin.image %}
        - name: {{ plugin.name }}
          image: {{ plugin.image }}
          {% if plugin.name == "ovs-cni" %}
          command: [/bin/sh, -c]
          args:
            # The line break at the end belongs to the text: without it, the pods of the upstream operator would be replaced.
            - >
              cp /ovs /host/opt/cni/bin/ovs &&
              cp /ovs-mirror-producer /host/opt/cni/bin/ovs-mirror-producer &&
              cp /ovs-mirror-consumer /host/opt/cni/bin/ovs-mirror-consumer
          {% else %}
          args: [--no-sleep]
          {% endif %}
          securityContext:
            privileged: true
          resources: {{ pods.otherResources | default({"requests": {"cpu": "10m", "memory": "10Mi"}}) }}
          volumeMounts:
            - name: cnibin
              mountPath: /host/opt/cni/bin
            - name: os-release
              mountPath: /host/etc/os-release
              readOnly: true
        {% endfor %}
        {% if systemd %}
        # Puts the binary that the host services run, and the names of PCI devices, on the host.
        # A rename replaces the binary, because a write to the file would crash a running service.
        - name: sriov-service-copy
          image: {{ settings.images.config_daemon }}
          command:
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
          securityContext:
            privileged: true
          resources: {{ pods.otherResources | default({"requests": {"cpu": "10m", "memory": "10Mi"}}) }}
          volumeMounts:
            - name: host
              mountPath: /host
        {% endif %}
      containers:
        - name: sriov-network-config-daemon
          image: {{ settings.images.config_daemon }}
          command: [sriov-network-config-daemon]
          args:
            - start
            {% if systemd %}
            - --use-systemd-service
            {% endif %}
            {% if disabled_plugins %}
            - {{ "--disable-plugins=" ~ disabled_plugins }}
            {% endif %}
            {% if gates.parallelNicConfig %}
            - --parallel-nic-config
            {% endif %}
            {% if gates.manageSoftwareBridges %}
            - --manage-software-bridges
            {% endif %}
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
              value: {{ settings.cluster_type }}
            - name: DEV_MODE
              value: {{ dev_mode }}
            {% if settings.use_external_drainer %}
            - name: USE_EXTERNAL_DRAINER
              value: "true"
            {% endif %}
            {% for name, value in variables %}
            - name: {{ name }}
              value: {{ value }}
            {% endfor %}
          securityContext:
            privileged: true
            readOnlyRootFilesystem: true
          resources: {{ pods.resources | default({"requests": {"cpu": "100m", "memory": "100Mi"}}) }}
          volumeMounts:
            - name: host
              mountPath: /host
            - name: tmp
              mountPath: /tmp
          lifecycle:
            preStop:
              exec:
                command: [/bindata/scripts/clean-k8s-services.sh]
      volumes:
        - name: host
          hostPath:
            path: /
        - name: cnibin
          hostPath:
            path: {{ settings.cni_bin_path }}
        - name: os-release
          hostPath:
            path: /etc/os-release
            type: File
        - name: tmp
          emptyDir: {}
