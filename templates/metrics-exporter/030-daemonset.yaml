{% set pods = settings.daemon_sets.metricsExporter %}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: sriov-network-metrics-exporter
  namespace: {{ namespace }}
  labels:
    app: sriov-network-metrics-exporter
spec:
  selector:
    matchLabels:
      app: sriov-network-metrics-exporter
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      # A node that is down counts toward this limit, so the limit must round up to 2 of 2 nodes.
      maxUnavailable: 51%
  template:
    metadata:
      labels:
        app: sriov-network-metrics-exporter
      annotations:
        # The proxy authorizes the account of the ServiceMonitor itself, because a role for /metrics
        # would also open the metrics of the API server. A change of this text restarts the pods.
        kube-rbac-proxy-config: {{
          "authorization: {static: [{verb: get, path: /metrics, user: {name: '"
          ~ "system:serviceaccount:" ~ namespace ~ ":metrics-exporter-reader'}}]}"
        }}
    spec:
      hostNetwork: true
      restartPolicy: Always
      nodeSelector: {{ worker_selector }}
      # The exporter runs on all nodes of the config daemon, even if they have taints.
      tolerations: {{ pods.tolerations | default([{"operator": "Exists"}]) }}
      serviceAccountName: metrics-exporter-sa
      priorityClassName: {{ pods.priorityClassName | default("system-node-critical") }}
      imagePullSecrets: {{ image_pull_secrets }}
      containers:
        - name: metrics-exporter
          image: {{ settings.images.metrics_exporter }}
          imagePullPolicy: IfNotPresent
          args:
            - {{ "--web.listen-address=127.0.0.1:" ~ settings.metrics_exporter.port }}
            - --path.kubecgroup=/sys/fs/cgroup
            - --path.sysbuspci=/host/sys/bus/pci/devices/
            - --path.sysclassnet=/host/sys/class/net/
            - --path.cpucheckpoint=/host/cpu_manager_state
            - --path.kubeletsocket=/host/pod-resources/kubelet.sock
            - --collector.kubepoddevice=true
            - --collector.vfstatspriority=netlink,sysfs
          securityContext:
            {% if settings.metrics_exporter.selinux_type %}
            seLinuxOptions:
              type: {{ settings.metrics_exporter.selinux_type }}
            {% endif %}
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources: {{ pods.resources | default({"requests": {"cpu": "100m", "memory": "100Mi"}}) }}
          volumeMounts:
            - name: kubeletsocket
              mountPath: /host/pod-resources
              readOnly: true
            - name: sysbuspcidevices
              mountPath: /host/sys/bus/pci/devices
              readOnly: true
            - name: sysdevices
              mountPath: /host/sys/devices
              readOnly: true
            - name: sysclassnet
              mountPath: /host/sys/class/net
              readOnly: true
            - name: cpucheckpoint
              mountPath: /host/cpu_manager_state
              readOnly: true
        - name: kube-rbac-proxy
          image: {{ settings.images.kube_rbac_proxy }}
          imagePullPolicy: IfNotPresent
          args:
            - --logtostderr
            - {{ "--secure-listen-address=[$(HOST_IP)]:" ~ settings.metrics_exporter.port }}
            {% for argument in proxy_tls_arguments %}
            - {{ argument }}
            {% endfor %}
            - {{ "--upstream=http://127.0.0.1:" ~ settings.metrics_exporter.port ~ "/" }}
            # Every user may read /healthz, and such requests would use up the rate limit of the exporter.
            - --allow-paths=/metrics
            - --config-file=/etc/kube-rbac-proxy/config.yaml
            - --tls-private-key-file=/etc/metrics/tls.key
            - --tls-cert-file=/etc/metrics/tls.crt
          ports:
            - name: https-metrics
              containerPort: {{ settings.metrics_exporter.port }}
              protocol: TCP
          env:
            - name: HOST_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
          resources: {{ pods.otherResources | default({"requests": {"cpu": "10m", "memory": "20Mi"}}) }}
          volumeMounts:
            - name: metrics-certs
              mountPath: /etc/metrics
              readOnly: true
            - name: proxy-config
              mountPath: /etc/kube-rbac-proxy
              readOnly: true
      volumes:
        # The kubelet creates its socket again at each start, and a mount of the file would keep the old one.
        - name: kubeletsocket
          hostPath:
            path: {{ settings.kubelet_root_dir ~ "/pod-resources" }}
            type: Directory
        # The exporter does not start without this file, but only a collector that is off reads it.
        - name: cpucheckpoint
          hostPath:
            path: {{ settings.kubelet_root_dir ~ "/cpu_manager_state" }}
            type: File
        - name: sysclassnet
          hostPath:
            path: /sys/class/net
            type: Directory
        - name: sysbuspcidevices
          hostPath:
            path: /sys/bus/pci/devices
            type: Directory
        - name: sysdevices
          hostPath:
            path: /sys/devices
            type: Directory
        - name: metrics-certs
          secret:
            secretName: {{ settings.metrics_exporter.secret_name }}
            defaultMode: 420
        - name: proxy-config
          downwardAPI:
            items:
              - path: config.yaml
                fieldRef:
                  fieldPath: metadata.annotations['kube-rbac-proxy-config']
