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
  template:
    metadata:
      labels:
        app: sriov-network-metrics-exporter
    spec:
      hostNetwork: true
      restartPolicy: Always
      nodeSelector: {{ node_selector }}
      # Where the config daemon runs there are virtual functions to measure, tainted or not.
      tolerations:
        - operator: Exists
      serviceAccountName: metrics-exporter-sa
      imagePullSecrets: {{ image_pull_secrets }}
      containers:
        - name: metrics-exporter
          image: {{ image }}
          imagePullPolicy: IfNotPresent
          args:
            - {{ "--web.listen-address=127.0.0.1:" ~ port }}
            - --path.kubecgroup=/sys/fs/cgroup
            - --path.sysbuspci=/host/sys/bus/pci/devices/
            - --path.sysclassnet=/host/sys/class/net/
            - --path.cpucheckpoint=/host/cpu_manager_state
            - --path.kubeletsocket=/host/kubelet.sock
            - --collector.kubepoddevice=true
            - --collector.vfstatspriority=netlink,sysfs
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests:
              cpu: 100m
              memory: 100Mi
          volumeMounts:
            - name: kubeletsocket
              mountPath: /host/kubelet.sock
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
          image: {{ proxy_image }}
          imagePullPolicy: IfNotPresent
          args:
            - --logtostderr
            - {{ "--secure-listen-address=[$(HOST_IP)]:" ~ port }}
            {% for argument in proxy_tls_arguments %}
            - {{ argument }}
            {% endfor %}
            - {{ "--upstream=http://127.0.0.1:" ~ port ~ "/" }}
            - --tls-private-key-file=/etc/metrics/tls.key
            - --tls-cert-file=/etc/metrics/tls.crt
          ports:
            - name: https-metrics
              containerPort: {{ port }}
              protocol: TCP
          env:
            - name: HOST_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
          resources:
            requests:
              cpu: 10m
              memory: 20Mi
          volumeMounts:
            - name: metrics-certs
              mountPath: /etc/metrics
              readOnly: true
      volumes:
        - name: kubeletsocket
          hostPath:
            path: /var/lib/kubelet/pod-resources/kubelet.sock
            type: Socket
        - name: cpucheckpoint
          hostPath:
            path: /var/lib/kubelet/cpu_manager_state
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
            secretName: {{ secret_name }}
            defaultMode: 420
