{% set pods = settings.daemon_sets.injector %}
{% if dedicated %}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: network-resources-injector
  namespace: {{ namespace }}
  labels:
    app: network-resources-injector
  annotations:
    kubernetes.io/description: Injects the resources of SR-IOV networks into pods.
    release.openshift.io/version: {{ release_version }}
spec:
  selector:
    matchLabels:
      app: network-resources-injector
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      # A server stays until its successor is ready, because it can be the only one.
      maxUnavailable: 0
      maxSurge: 33%
  template:
    metadata:
      labels:
        app: network-resources-injector
        component: network
        type: infra
        openshift.io/component: network
      annotations:
        openshift.io/required-scc: restricted-v2
    spec:
      serviceAccountName: network-resources-injector-sa
      priorityClassName: {{ pods.priorityClassName | default("system-node-critical") }}
      imagePullSecrets: {{ image_pull_secrets }}
      securityContext:
        runAsNonRoot: true
      nodeSelector:
        kubernetes.io/os: linux
      {% if has_control_plane_nodes %}
      # Each pod has the key of the webhook, so no pod runs on a worker.
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - key: node-role.kubernetes.io/control-plane
                    operator: Exists
              - matchExpressions:
                  - key: node-role.kubernetes.io/master
                    operator: Exists
      {% endif %}
      {% if pods.tolerations is defined and not has_control_plane_nodes %}
      tolerations: {{ pods.tolerations }}
      {% elif not hypershift %}
      tolerations:
        {% for toleration in pods.tolerations | default([]) %}
        - {{ toleration }}
        {% endfor %}
        - key: node-role.kubernetes.io/master
          operator: Exists
          effect: NoSchedule
        - key: node-role.kubernetes.io/control-plane
          operator: Exists
          effect: NoSchedule
        - key: node.kubernetes.io/not-ready
          operator: Exists
          effect: NoSchedule
      {% endif %}
      containers:
        - name: webhook-server
          image: {{ settings.images.injector }}
          command: [sriov-operator]
          args:
            - webhook
            - --serve=injector
            - {{ "--webhook-bind-address=:" ~ port }}
            - --health-probe-bind-address=:8081
            - --metrics-bind-address=:8080
            {% for argument in arguments %}
            - {{ argument }}
            {% endfor %}
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: ADMISSION_CONTROLLERS_CERTIFICATES_INJECTOR_SECRET_NAME
              value: {{ secret_name }}
          ports:
            - name: webhook
              containerPort: {{ port }}
          readinessProbe:
            httpGet:
              path: /readyz
              port: 8081
            periodSeconds: 5
            timeoutSeconds: 2
          livenessProbe:
            httpGet:
              path: /healthz
              port: 8081
            initialDelaySeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            runAsNonRoot: true
            capabilities:
              drop: [ALL]
            seccompProfile:
              type: RuntimeDefault
          resources: {{ pods.resources | default({"requests": {"cpu": "100m", "memory": "50Mi"}}) }}
{% endif %}
