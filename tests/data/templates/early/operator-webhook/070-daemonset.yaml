{% if dedicated %}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: operator-webhook
  namespace: {{ namespace }}
  labels:
    app: operator-webhook
  annotations:
    kubernetes.io/description: Defaults and validates the SR-IOV custom resources.
    release.openshift.io/version: {{ dedicated.release_version }}
spec:
  selector:
    matchLabels:
      app: operator-webhook
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 33%
  template:
    metadata:
      labels:
        app: operator-webhook
      annotations:
        openshift.io/required-scc: restricted-v2
    spec:
      serviceAccountName: operator-webhook-sa
      priorityClassName: system-cluster-critical
      imagePullSecrets: {{ dedicated.image_pull_secrets }}
      securityContext:
        runAsNonRoot: true
      nodeSelector:
        kubernetes.io/os: linux
      {% if dedicated.prefers_control_plane %}
      affinity:
        nodeAffinity:
          # A preference: where no node carries these labels, the pods run all the same.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 1
              preference:
                matchExpressions:
                  - key: node-role.kubernetes.io/master
                    operator: Exists
            - weight: 1
              preference:
                matchExpressions:
                  - key: node-role.kubernetes.io/control-plane
                    operator: Exists
      tolerations:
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
          image: {{ dedicated.image }}
          command: [sriov-operator]
          args:
            - webhook
            - --serve=operator
            - {{ "--webhook-bind-address=:" ~ target_port }}
            - --health-probe-bind-address=:8081
            - --metrics-bind-address=:8080
            {% for argument in dedicated.arguments %}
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
            - name: DEV_MODE
              value: {{ dedicated.dev_mode }}
            - name: ADMISSION_CONTROLLERS_CERTIFICATES_OPERATOR_SECRET_NAME
              value: {{ dedicated.secret_name }}
          readinessProbe:
            httpGet:
              path: /readyz
              port: 8081
            periodSeconds: 5
          livenessProbe:
            httpGet:
              path: /healthz
              port: 8081
            initialDelaySeconds: 10
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            runAsNonRoot: true
            capabilities:
              drop: [ALL]
            seccompProfile:
              type: RuntimeDefault
          resources:
            requests:
              cpu: 10m
              memory: 50Mi
{% endif %}
