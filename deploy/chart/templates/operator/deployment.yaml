{{- include "sriov-operator.readValues" . -}}
{{- $metricsPort := include "sriov-operator.metricsPort" . }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "sriov-operator.fullname" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
  annotations:
    {{- /* The next upgrade reads this, so that it does not drop the config by mistake. */}}
    sriovnetwork.openshift.io/release-has-config: {{ include "sriov-operator.hasConfig" . | default "false" | quote }}
    {{- /* Users of a subchart, of "helm template" or of GitOps do not see NOTES.txt. */}}
    {{- with .UnknownValues }}
    sriovnetwork.openshift.io/unknown-values: {{ join ", " . | quote }}
    {{- end }}
spec:
  replicas: {{ .Values.operator.replicas }}
  # An old ReplicaSet keeps its finished pods, and their nodes can still request tokens of the operator.
  revisionHistoryLimit: 0
  # The selector is that of the upstream chart, because a selector cannot change when a release of that chart is upgraded.
  selector:
    matchLabels:
      name: sriov-network-operator
  strategy:
    type: RollingUpdate
    rollingUpdate:
      {{- if .Values.operator.hostNetwork }}
      # Only one pod can use a port of a node, so a new pod may have to wait until an old one has stopped.
      maxUnavailable: 1
      {{- else }}
      maxUnavailable: 0
      {{- end }}
      maxSurge: 1
  template:
    metadata:
      labels:
        name: sriov-network-operator
        # The Services of the webhooks select this label.
        app.kubernetes.io/name: sriov-operator
        app.kubernetes.io/instance: {{ .Release.Name | quote }}
      annotations:
        kubectl.kubernetes.io/default-container: operator
        openshift.io/required-scc: {{ ternary "hostnetwork-v2" "restricted-v2" .Values.operator.hostNetwork }}
        {{- if eq .Values.operator.clusterType "openshift" }}
        {{- $allowed := dig "metadata" "annotations" "workload.openshift.io/allowed" "" (lookup "v1" "Namespace" "" .Release.Namespace) }}
        {{- if has "management" (splitList "," $allowed) }}
        target.workload.openshift.io/management: '{"effect": "PreferredDuringScheduling"}'
        {{- end }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "sriov-operator.fullname" . | quote }}
      priorityClassName: {{ .Values.operator.priorityClassName | quote }}
      {{- if .Values.operator.hostNetwork }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      securityContext:
        {{- include "sriov-operator.podSecurity" . | nindent 8 }}
      {{- with include "sriov-operator.pullSecrets" . }}
      {{- . | nindent 6 }}
      {{- end }}
      {{- with include "sriov-operator.placement" . }}
      {{- . | nindent 6 }}
      {{- end }}
      {{- with .Values.operator.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      # A pod that stops still gets calls for five seconds, and then answers the calls that it has.
      terminationGracePeriodSeconds: 30
      containers:
        - name: operator
          image: {{ include "sriov-operator.image" . | quote }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          args: [run]
          env:
            {{- $environment := merge (deepCopy .Values.operator.extraEnv) (include "sriov-operator.environment" . | fromYaml) }}
            {{- range $name, $value := $environment }}
            {{- /* The API server drops an empty value, and `kubectl diff` would show that each time. */}}
            {{- if $value }}
            - name: {{ $name | quote }}
              {{- if kindIs "map" $value }}
              valueFrom:
                {{- toYaml $value | nindent 16 }}
              {{- else }}
              value: {{ $value | quote }}
              {{- end }}
            {{- end }}
            {{- end }}
          ports:
            - name: webhook
              containerPort: {{ include "sriov-operator.webhookPort" . }}
            - name: probes
              containerPort: {{ include "sriov-operator.probePort" . }}
            {{- with $metricsPort }}
            - name: metrics
              containerPort: {{ . }}
            {{- end }}
          startupProbe:
            httpGet:
              path: /healthz
              port: probes
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet:
              path: /healthz
              port: probes
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: probes
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          resources:
            {{- toYaml .Values.operator.resources | nindent 12 }}
          securityContext:
            {{- include "sriov-operator.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - name: metrics-token
              mountPath: /var/run/secrets/sriov-operator/metrics
              readOnly: true
      volumes:
        # Without this Secret, the metrics name no object.
        - name: metrics-token
          secret:
            secretName: sriov-operator-metrics-token
            optional: true
