{{- include "sriov-operator.readValues" . -}}
{{- if .Values.monitoring.prometheusRule.enabled }}
{{- $here := printf "namespace=%q" .Release.Namespace }}
{{- $webhooks := "name=~\"operator-webhook[.]sriovnetwork[.]openshift[.]io|network-resources-injector-config[.]k8s[.]io\"" }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "sriov-operator.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "sriov-operator.labels" . | nindent 4 }}
    {{- with .Values.monitoring.prometheusRule.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
    - name: sriov-operator
      rules:
        - alert: SriovOperatorNoLeader
          # Without a replica there is no series, which must alert too.
          expr: (sum(leader_election_master_status{name="sriov-operator",{{ $here }}}) or vector(0)) < 1
          for: 2m
          labels:
            severity: critical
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
          annotations:
            summary: A replica of the SR-IOV operator is not ready.
            description: The path /readyz of the pod says which check fails. kubectl describe shows the Events of the pod.
        - alert: SriovOperatorWebhookUnreachable
          # The API server counts the calls without an answer, for both failure policies.
          expr: |-
            sum by (name) (rate(apiserver_admission_webhook_rejection_count{ {{- $webhooks }},error_type="calling_webhook_error"}[5m])) > 0
              or
            sum by (name) (rate(apiserver_admission_webhook_fail_open_count{ {{- $webhooks }}}[5m])) > 0
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: The API server cannot call the webhook {{ "{{ $labels.name }}" }}.
            description: >-
              The API server denies custom resources, or creates pods without their virtual functions. Check that a replica is ready,
              that the API server can connect to it, and that the caBundle of the webhook verifies its certificate.
        - alert: SriovOperatorWebhookFailing
          expr: |-
            sum by (webhook) (rate(controller_runtime_webhook_requests_total{code=~"5..|429",{{ $here }}}[5m])) > 0
              or
            sum by (webhook) (rate(sriov_operator_admission_errors_total{ {{- $here }}}[5m])) > 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: The webhook {{ "{{ $labels.webhook }}" }} does not decide all requests.
            description: It is overloaded, it has not read the cluster yet, or it has a bug. The log of the operator says which.
        - alert: SriovOperatorWebhookSlow
          expr: histogram_quantile(0.99, sum by (webhook, le) (rate(controller_runtime_webhook_latency_seconds_bucket{ {{- $here }}}[5m]))) > 1
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: One request in a hundred to the webhook {{ "{{ $labels.webhook }}" }} takes more than a second.
            description: The creation of pods and policies takes longer. Check the processor time of the operator and of the API server.
        - alert: SriovOperatorCertificateExpiring
          # A certificate can be valid for less than a week, so the last sixth of its lifetime must have begun, too.
          expr: |-
            min by (certificate) (sriov_operator_certificate_expiry_timestamp_seconds{ {{- $here }}}) < time() + 7 * 86400
              and
            min by (certificate) (sriov_operator_certificate_renewal_deadline_timestamp_seconds{ {{- $here }}}) < time()
          for: 15m
          labels:
            severity: critical
          annotations:
            summary: The certificate {{ "{{ $labels.certificate }}" }} of the SR-IOV operator expires within a week.
            description: >-
              After that, the API server cannot call the webhooks. The condition Ready of the SriovOperatorConfig named default says
              why nobody has renewed the certificate.
        - alert: SriovOperatorInvalidCertificate
          expr: sum by (certificate) (increase(sriov_operator_certificate_reloads_total{result="failed",{{ $here }}}[15m])) > 0
          labels:
            severity: warning
          annotations:
            summary: The new certificate {{ "{{ $labels.certificate }}" }} is invalid, so the webhook continues to use the old one.
            description: The condition Degraded of the SriovOperatorConfig named default says why it is invalid.
        - alert: SriovOperatorReconcileFailing
          expr: sum by (controller) (increase(controller_runtime_reconcile_total{result="error",{{ $here }}}[15m])) > 3
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: A controller of the SR-IOV operator fails again and again.
            description: The log of the leader contains the errors. The condition Ready of the SriovOperatorConfig names those of components.
        - alert: SriovOperatorFieldManagerConflict
          expr: sum by (component) (increase(sriov_operator_drift_repairs_total{ {{- $here }}}[1h])) > 10
          labels:
            severity: warning
          annotations:
            summary: Another field manager keeps changing objects of {{ "{{ $labels.component }}" }}.
            description: The Events with the reason DriftRepaired name the objects.
        - alert: SriovOperatorNodeStalled
          expr: max(sriov_operator_stalled_nodes{ {{- $here }}}) > 0
          labels:
            severity: warning
          annotations:
            summary: The config daemon makes no progress on {{ "{{ $value }}" }} nodes.
            description: >-
              {{ printf "{{ with query %q }}{{ . | first | value }}{{ end }}" (printf "max(sriov_operator_nodes_behind_stalled{%s})" $here) }}
              other nodes wait for them. The condition NodesStalled of the SriovOperatorConfig named default names the nodes and the reasons.
        - alert: SriovOperatorStoreStale
          expr: time() - min by (store) (sriov_operator_store_fresh_timestamp_seconds{ {{- $here }}}) > 300
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: The SR-IOV operator has had no contact with the API server about {{ "{{ $labels.store }}" }} for five minutes.
            description: The webhooks decide with old data. Check the log of the operator, and its rights.
        - alert: SriovOperatorResourceAlmostUsedUp
          # Without the feature gate resourceUseMetrics, the use has no series, so the alert never fires. Neither does a resource without nodes.
          expr: |-
            max by (resource) (sriov_operator_resource_used_vfs{ {{- $here }}})
              /
            (max by (resource) (sriov_operator_resource_capacity_vfs{ {{- $here }}}) > 0) >= 0.9
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: Pods hold {{ "{{ $value | humanizePercentage }}" }} of the VFs of {{ "{{ $labels.resource }}" }}.
            description: New pods that need this resource can stay Pending. kubectl sriov vfs lists the free VFs and the pods of each node.
{{- end }}
