{{- include "sriov-operator.readValues" . -}}
{{- if .Values.monitoring.prometheusRule.enabled }}
{{- $here := printf "namespace=%q" .Release.Namespace }}
{{- $webhooks := "name=~\".+[.]sriovnetwork[.]openshift[.]io|(.+[.])?network-resources-injector-config[.]k8s[.]io\"" }}
{{- /* A scrape without the token gets the label id instead of name. */}}
{{- $name := "{{ or $labels.name \"NAME\" }}" }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "sriov-operator.fullname" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
    {{- with .Values.monitoring.prometheusRule.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
    - name: sriov-operator
      # The series of the leader are missing during a failover. The rules read their last 2 minutes,
      # so that an alert does not end and begin again. Each rule sets the label namespace, because
      # the aggregations drop it, and an AlertmanagerConfig routes only the alerts of its namespace.
      rules:
        - alert: SriovOperatorNoLeader
          # Without a replica there is no series, which must alert too.
          expr: (sum(leader_election_master_status{name="sriov-operator",{{ $here }}}) or vector(0)) < 1
          for: 2m
          labels:
            severity: critical
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The SR-IOV operator has no leader.
            description: >-
              The operator changes nothing in the cluster, and does not renew certificates. Check the pods in the namespace
              {{ .Release.Namespace }} and the Lease sriov-operator.
        - alert: SriovOperatorNotReady
          expr: kube_deployment_status_replicas_ready{deployment={{ include "sriov-operator.fullname" . | quote }},{{ $here }}} < kube_deployment_spec_replicas{deployment={{ include "sriov-operator.fullname" . | quote }},{{ $here }}}
          for: 10m
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: A replica of the SR-IOV operator is not ready.
            description: If the pod runs, its log says which check fails. Otherwise, kubectl describe shows its Events.
        - alert: SriovOperatorWebhookUnreachable
          # The API server counts the calls without an answer, for both failure policies. "for" is
          # longer than the range, because some calls can fail while a replica is lost.
          # Kubernetes 1.38 replaces the counters that end in _count by those that end in _total.
          expr: |-
            sum by (name) (rate(apiserver_admission_webhook_rejection_count{ {{- $webhooks }},error_type="calling_webhook_error"}[5m])) > 0
              or
            sum by (name) (rate(apiserver_admission_webhook_fail_open_count{ {{- $webhooks }}}[5m])) > 0
              or
            sum by (name) (rate({__name__=~"apiserver_admission_webhook_rejections?_total", {{- $webhooks }},error_type="calling_webhook_error"}[5m])) > 0
              or
            sum by (name) (rate({__name__=~"apiserver_admission_webhook_fail_opens?_total", {{- $webhooks }}}[5m])) > 0
          for: 7m
          labels:
            severity: critical
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The API server cannot call the webhook {{ "{{ $labels.name }}" }}.
            description: >-
              The API server denies custom resources, or new pods with networks are denied or stay in ContainerCreating. Check that a replica is ready,
              that the API server can connect to it, and that the caBundle of the webhook verifies its certificate.
        - alert: SriovOperatorWebhookFailing
          expr: |-
            sum by (webhook) (rate(controller_runtime_webhook_requests_total{code=~"5..|429",{{ $here }}}[5m])) > 0
              or
            sum by (webhook) (rate(sriov_operator_admission_errors_total{ {{- $here }}}[5m])) > 0
          for: 7m
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The webhook {{ "{{ $labels.webhook }}" }} does not decide all requests.
            description: It is overloaded, it has not read the cluster yet, or it has a bug. The log of the operator says which.
        - alert: SriovOperatorWebhookSlow
          expr: histogram_quantile(0.99, sum by (webhook, le) (rate(controller_runtime_webhook_latency_seconds_bucket{ {{- $here }}}[5m]))) > 1
          for: 10m
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: One request in a hundred to the webhook {{ "{{ $labels.webhook }}" }} takes more than a second.
            description: The creation of pods and policies takes longer. Check the processor time of the operator and of the API server.
        - alert: SriovOperatorCertificateExpiring
          # A certificate can be valid for less than a week, so the last sixth of its lifetime must have begun, too.
          expr: |-
            min by (certificate) (last_over_time(sriov_operator_certificate_expiry_timestamp_seconds{ {{- $here }}}[2m])) < time() + 7 * 86400
              and
            min by (certificate) (last_over_time(sriov_operator_certificate_renewal_deadline_timestamp_seconds{ {{- $here }}}[2m])) < time()
          for: 15m
          labels:
            severity: critical
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The certificate {{ "{{ $labels.certificate }}" }} of the SR-IOV operator expires within a week.
            description: >-
              After that, the API server cannot call the webhooks. The condition Ready of the SriovOperatorConfig named default says
              why nobody has renewed the certificate.
        - alert: SriovOperatorInvalidCertificate
          expr: max by (certificate) (max_over_time(sriov_operator_certificate_invalid{ {{- $here }}}[2m])) > 0
          for: 5m
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The certificate {{ "{{ $labels.certificate }}" }} in its Secret is invalid, so a new replica cannot serve the webhook.
            description: The condition Degraded of the SriovOperatorConfig named default says why it is invalid.
        - alert: SriovOperatorReconcileFailing
          # This rule needs no condition, so it also fires if the operator cannot write one. A reconcile
          # that keeps failing runs at least every 30 seconds.
          expr: sum by (controller) (increase(controller_runtime_reconcile_total{result="error",{{ $here }}}[5m])) > 3
          for: 15m
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The controller {{ "{{ $labels.controller }}" }} of the SR-IOV operator fails again and again.
            description: The conditions of the SriovOperatorConfig named default name the errors. If they do not, read the log of the leader.
        - alert: SriovOperatorFieldManagerConflict
          # During a conflict, the operator repairs an object at least every 5 minutes.
          expr: |-
            sum by (component) (increase(sriov_operator_drift_repairs_total{ {{- $here }}}[1h])) > 10
              and
            sum by (component) (increase(sriov_operator_drift_repairs_total{ {{- $here }}}[12m])) > 0
          for: 15m
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: Another field manager keeps changing objects of {{ "{{ $labels.component }}" }}.
            description: The Events with the reason DriftRepaired name the objects.
        - alert: SriovOperatorNodeStalled
          expr: max(max_over_time(sriov_operator_stalled_nodes{ {{- $here }}}[2m])) > 0
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The config daemon makes no progress on {{ "{{ $value }}" }} of the nodes.
            description: >-
              The number of other nodes that wait is
              {{ printf "{{ with query %q }}{{ . | first | value }}{{ end }}." (printf "max(last_over_time(sriov_operator_nodes_behind_stalled{%s}[2m]))" $here) }}
              The condition NodesStalled of the SriovOperatorConfig named default names the nodes and the reasons.
        - alert: SriovOperatorStoreStale
          # A store that the API server has denied from the start has no time of a last contact.
          expr: |-
            time() - min by (store) (sriov_operator_store_fresh_timestamp_seconds{ {{- $here }}}) > 300
              or
            max by (store) (max_over_time(sriov_operator_store_unavailable{ {{- $here }}}[2m])) > 0
          for: 5m
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The SR-IOV operator cannot read {{ "{{ $labels.store }}" }} from the API server.
            description: The webhooks and the conditions use old data. Check the log of the operator, and its permissions.
        - alert: SriovOperatorResourceAlmostUsedUp
          # Without the feature gate resourceUseMetrics, the use has no series, so the alert never fires. Neither does a resource without nodes.
          expr: |-
            max by (resource) (last_over_time(sriov_operator_resource_used_vfs{ {{- $here }}}[2m]))
              /
            (max by (resource) (last_over_time(sriov_operator_resource_capacity_vfs{ {{- $here }}}[2m])) > 0) >= 0.9
          for: 15m
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: Pods hold {{ "{{ $value | humanizePercentage }}" }} of the VFs of {{ "{{ $labels.resource }}" }}.
            description: New pods that need this resource can stay Pending. kubectl sriov vfs lists the free VFs and the pods of each node.
        - alert: SriovOperatorConfigNotReady
          expr: max(max_over_time(sriov_operator_object_problem{kind="SriovOperatorConfig",problem="NotReady",{{ $here }}}[2m])) > 0
          for: 10m
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The SriovOperatorConfig named default is not ready, or is missing.
            description: A component such as the device plugin does not run. kubectl sriov status names the cause.
        - alert: SriovOperatorConfigDegraded
          expr: max(max_over_time(sriov_operator_object_problem{kind="SriovOperatorConfig",problem="Degraded",{{ $here }}}[2m])) > 0
          for: 10m
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The SriovOperatorConfig named default is degraded.
            description: A part of the operator does not work, or a setting has no effect. kubectl sriov status names the cause.
        - alert: SriovOperatorObjectNotReady
          # A node state needs no alert of its own, because its policies show its problem.
          expr: max by (kind, name, id) (max_over_time(sriov_operator_object_problem{kind!~"SriovOperatorConfig|SriovNetworkNodeState",problem="NotReady",{{ $here }}}[2m])) > 0
          for: 15m
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The {{ "{{ $labels.kind }}" }} {{ $name }} is not ready.
            description: No rollout and no hold explains this. The condition Ready of the object names the cause.
        - alert: SriovOperatorObjectDegraded
          expr: max by (kind, name, id) (max_over_time(sriov_operator_object_problem{kind!~"SriovOperatorConfig|SriovNetworkNodeState",problem="Degraded",{{ $here }}}[2m])) > 0
          for: 5m
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The {{ "{{ $labels.kind }}" }} {{ $name }} is degraded.
            description: A node has failed, or the policy does not fit a node. The condition Degraded of the object names the node.
        - alert: SriovOperatorResourceNotOffered
          expr: max by (phase) (max_over_time(sriov_operator_nodes{phase=~"NotOffered|VfsLost|OfferLost",{{ $here }}}[2m])) > 0
          for: 5m
          labels:
            severity: critical
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The VFs of a resource are missing on {{ "{{ $value }}" }} of the nodes.
            description: New pods that need these VFs cannot start there. kubectl sriov status names the nodes and the resources.
        - alert: SriovOperatorNodeDown
          # The time counts for each node, because an upgrade reboots one node after the other.
          expr: max by (name, id) (max_over_time(sriov_operator_object_problem{problem="Down",{{ $here }}}[2m])) > 0
          for: 30m
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The SR-IOV node {{ $name }} is NotReady.
            description: Pods cannot use its VFs, and it gets no change. Repair or delete the node.
        - alert: SriovOperatorNodeImpaired
          # The problems in the pattern have their own alerts.
          expr: max by (name, id, problem) (max_over_time(sriov_operator_object_problem{kind="SriovNetworkNodeState",problem!~"NotReady|Degraded|DrainBlocked|Down",{{ $here }}}[2m])) > 0
          for: 5m
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The SR-IOV node {{ $name }} has the problem {{ "{{ $labels.problem }}" }}.
            description: Pods can lack their VFs or their link. kubectl sriov status names the NICs or the pods, and the remedy.
        - alert: SriovOperatorDrainBlocked
          # The time counts for each node, because a PodDisruptionBudget delays many healthy drains.
          expr: max by (name, id) (max_over_time(sriov_operator_object_problem{problem="DrainBlocked",{{ $here }}}[2m])) > 0
          for: 15m
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The node {{ $name }} cannot drain.
            description: Other nodes of its pool can wait for it. kubectl sriov explain node/{{ $name }} names the cause.
        - alert: SriovOperatorRolloutStopped
          # `make generate` writes the reasons. The others are a choice, or have a time limit.
          expr: max by (reason) (max_over_time(sriov_operator_held_nodes{reason=~"CanaryFailed|ObjectMissing|NoPolicy|ResourceInUse|ForeignCordon",{{ $here }}}[2m])) > 0
          for: 15m
          labels:
            severity: warning
            namespace: {{ .Release.Namespace | quote }}
          annotations:
            summary: The changes of {{ "{{ $value }}" }} of the nodes wait with the reason {{ "{{ $labels.reason }}" }}.
            description: The nodes keep their settings until you act. kubectl sriov status names the failed canary, the missing object or the cordon.
{{- end }}
