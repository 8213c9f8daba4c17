# The tests of the chart's alerts. Run them with test-alerts.sh.
#
# A series has one value for each minute: "1x9" is ten times 1, "0+2x9" counts from 0 to 18, and
# "_x9" leaves out nine values. Each check compares all alerts that fire, so a check without
# exp_samples demands silence. If a cause moves from pod a to pod b, the alert must outlast that
# failover.
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
  - name: no replica leads, and later none runs
    interval: 1m
    input_series:
      - series: leader_election_master_status{name="sriov-operator",namespace="sriov",pod="a"}
        values: 1x9 0x9 1x9 stale
    promql_expr_test:
      - eval_time: 11m
        expr: &firing max without (alertstate, namespace, severity) (ALERTS{alertstate="firing"})
      - eval_time: 12m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorNoLeader"}'}
      - {eval_time: 20m, expr: *firing}
      - eval_time: 32m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorNoLeader"}'}

  - name: a replica is not ready
    interval: 1m
    input_series:
      - &leader
        series: leader_election_master_status{name="sriov-operator",namespace="sriov",pod="a"}
        values: 1x180
      - series: kube_deployment_spec_replicas{deployment="sriov-network-operator",namespace="sriov"}
        values: 2x60
      - series: kube_deployment_status_replicas_ready{deployment="sriov-network-operator",namespace="sriov"}
        values: 1x29 2x30
    promql_expr_test:
      - {eval_time: 9m, expr: *firing}
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorNotReady",deployment="sriov-network-operator"}'}
      - {eval_time: 30m, expr: *firing}

  - name: the API server cannot call the webhooks
    interval: 1m
    input_series:
      - *leader
      - series: apiserver_admission_webhook_rejection_count{name="operator-webhook.sriovnetwork.openshift.io",error_type="calling_webhook_error"}
        values: 0+2x30 60x30
      - series: apiserver_admission_webhook_rejection_count{name="required.network-resources-injector-config.k8s.io",error_type="calling_webhook_error"}
        values: 0+2x30 60x30
      - series: apiserver_admission_webhook_fail_open_count{name="network-resources-injector-config.k8s.io"}
        values: 0+2x30 60x30
      - series: apiserver_admission_webhook_rejection_count{name="dry-run.injector.sriovnetwork.openshift.io",error_type="calling_webhook_error"}
        values: 0+2x30 60x30
      - series: apiserver_admission_webhook_fail_open_count{name="other.example.com"}
        values: 0+2x30 60x30
    promql_expr_test:
      - {eval_time: 7m, expr: *firing}
      - eval_time: 8m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorWebhookUnreachable",name="operator-webhook.sriovnetwork.openshift.io"}'}
          - {value: 1, labels: '{alertname="SriovOperatorWebhookUnreachable",name="required.network-resources-injector-config.k8s.io"}'}
          - {value: 1, labels: '{alertname="SriovOperatorWebhookUnreachable",name="network-resources-injector-config.k8s.io"}'}
          - {value: 1, labels: '{alertname="SriovOperatorWebhookUnreachable",name="dry-run.injector.sriovnetwork.openshift.io"}'}
      - {eval_time: 35m, expr: *firing}

  - name: an API server with the new names of its counters cannot call the webhooks
    interval: 1m
    input_series:
      - *leader
      - series: apiserver_admission_webhook_rejection_total{name="operator-webhook.sriovnetwork.openshift.io",error_type="calling_webhook_error"}
        values: 0+2x30 60x30
      - series: apiserver_admission_webhook_rejection_total{name="required.network-resources-injector-config.k8s.io",error_type="no_error"}
        values: 0+2x30 60x30
      - series: apiserver_admission_webhook_fail_open_total{name="network-resources-injector-config.k8s.io"}
        values: 0+2x30 60x30
      # One version has both names.
      - series: apiserver_admission_webhook_fail_open_count{name="network-resources-injector-config.k8s.io"}
        values: 0+2x30 60x30
    promql_expr_test:
      - eval_time: 8m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorWebhookUnreachable",name="operator-webhook.sriovnetwork.openshift.io"}'}
          - {value: 1, labels: '{alertname="SriovOperatorWebhookUnreachable",name="network-resources-injector-config.k8s.io"}'}
      - {eval_time: 35m, expr: *firing}

  - name: one webhook is overloaded, and another one has a bug
    interval: 1m
    input_series:
      - *leader
      - series: controller_runtime_webhook_requests_total{webhook="/mutate",code="429",namespace="sriov",pod="a"}
        values: 0+2x30 60x30
      - series: sriov_operator_admission_errors_total{webhook="/validating-custom-resource",error="panic",namespace="sriov",pod="a"}
        values: 0+2x30 60x30
    promql_expr_test:
      - {eval_time: 7m, expr: *firing}
      - eval_time: 8m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorWebhookFailing",webhook="/mutate"}'}
          - {value: 1, labels: '{alertname="SriovOperatorWebhookFailing",webhook="/validating-custom-resource"}'}
      - {eval_time: 35m, expr: *firing}

  - name: a webhook is slow
    interval: 1m
    input_series:
      - *leader
      - series: controller_runtime_webhook_latency_seconds_bucket{webhook="/mutate",le="1.0",namespace="sriov",pod="a"}
        values: 0+90x30 2800+100x30
      - series: controller_runtime_webhook_latency_seconds_bucket{webhook="/mutate",le="2.5",namespace="sriov",pod="a"}
        values: 0+100x60
      - series: controller_runtime_webhook_latency_seconds_bucket{webhook="/mutate",le="+Inf",namespace="sriov",pod="a"}
        values: 0+100x60
    promql_expr_test:
      - {eval_time: 10m, expr: *firing}
      - eval_time: 11m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorWebhookSlow",webhook="/mutate"}'}
      - {eval_time: 35m, expr: *firing}

  - name: the renewal of the CA is overdue
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_certificate_expiry_timestamp_seconds{certificate="ca",namespace="sriov",pod="a"}
        values: 86400x29 stale
      - series: sriov_operator_certificate_expiry_timestamp_seconds{certificate="ca",namespace="sriov",pod="b"}
        values: _x31 86400x28 9000000x9
      - series: sriov_operator_certificate_renewal_deadline_timestamp_seconds{certificate="ca",namespace="sriov",pod="a"}
        values: 30x29 stale
      - series: sriov_operator_certificate_renewal_deadline_timestamp_seconds{certificate="ca",namespace="sriov",pod="b"}
        values: _x31 30x28 8000000x9
    promql_expr_test:
      - {eval_time: 15m, expr: *firing}
      - eval_time: 16m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorCertificateExpiring",certificate="ca"}'}
      - eval_time: 32m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorCertificateExpiring",certificate="ca"}'}
      - {eval_time: 60m, expr: *firing}

  - name: a Secret stays invalid for two hours
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_certificate_invalid{certificate="injector",namespace="sriov",pod="a"}
        values: 1x119 0x9
    promql_expr_test:
      - {eval_time: 4m, expr: *firing}
      - eval_time: 5m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorInvalidCertificate",certificate="injector"}'}
      - eval_time: 119m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorInvalidCertificate",certificate="injector"}'}
      - {eval_time: 123m, expr: *firing}

  - name: the operator cannot write conditions
    interval: 1m
    input_series:
      - *leader
      - series: controller_runtime_reconcile_total{controller="status",result="error",namespace="sriov",pod="a"}
        values: 0+2x29 stale
      - series: controller_runtime_reconcile_total{controller="status",result="error",namespace="sriov",pod="b"}
        values: _x31 2+2x28 58x9
    promql_expr_test:
      - {eval_time: 15m, expr: *firing}
      - eval_time: 18m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorReconcileFailing",controller="status"}'}
      - eval_time: 32m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorReconcileFailing",controller="status"}'}
      - {eval_time: 64m, expr: *firing}

  - name: another field manager keeps changing an object
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_drift_repairs_total{component="config-daemon",namespace="sriov",pod="a"}
        values: 0 11x4 12x4 13x4 14x4 15x4 16x4 17x4 18x4 19x4 20x4 21x4 22x4 23x4 24x4 25x4 26x4 27x4 28x4 28x20
    promql_expr_test:
      - {eval_time: 15m, expr: *firing}
      - eval_time: 16m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorFieldManagerConflict",component="config-daemon"}'}
      - eval_time: 89m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorFieldManagerConflict",component="config-daemon"}'}
      - {eval_time: 99m, expr: *firing}

  - name: nodes are stalled
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_stalled_nodes{namespace="sriov",pod="a"}
        values: 2x29 stale
      - series: sriov_operator_stalled_nodes{namespace="sriov",pod="b"}
        values: _x31 2x28 0x9
      - series: sriov_operator_nodes_behind_stalled{namespace="sriov",pod="a"}
        values: 9x29 stale
      - series: sriov_operator_nodes_behind_stalled{namespace="sriov",pod="b"}
        values: _x31 9x28 0x9
    promql_expr_test:
      - eval_time: 0m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorNodeStalled"}'}
      - {eval_time: 63m, expr: *firing}
    alert_rule_test:
      - eval_time: 30m
        alertname: SriovOperatorNodeStalled
        exp_alerts:
          - exp_labels: {namespace: sriov, severity: warning}
            exp_annotations:
              summary: The config daemon makes no progress on 2 of the nodes.
              description: >-
                The number of other nodes that wait is 9. The condition NodesStalled of the SriovOperatorConfig
                named default names the nodes and the reasons.

  - name: a watch is silent
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_store_fresh_timestamp_seconds{store="nodes",namespace="sriov",pod="a"}
        values: 0x29 1800+60x9
    promql_expr_test:
      - {eval_time: 10m, expr: *firing}
      - eval_time: 11m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorStoreStale",store="nodes"}'}
      - {eval_time: 30m, expr: *firing}

  - name: a list is denied from the start
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_store_unavailable{store="nodes",namespace="sriov",pod="a"}
        values: 1x29 stale
      - series: sriov_operator_store_unavailable{store="nodes",namespace="sriov",pod="b"}
        values: _x31 1x28 0x9
    promql_expr_test:
      - {eval_time: 4m, expr: *firing}
      - eval_time: 5m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorStoreStale",store="nodes"}'}
      - eval_time: 32m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorStoreStale",store="nodes"}'}
      - {eval_time: 63m, expr: *firing}

  - name: pods hold most VFs
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_resource_capacity_vfs{resource="openshift.io/fast",namespace="sriov",pod="a"}
        values: 20x29 stale
      - series: sriov_operator_resource_capacity_vfs{resource="openshift.io/fast",namespace="sriov",pod="b"}
        values: _x31 20x28 40x9
      - series: sriov_operator_resource_used_vfs{resource="openshift.io/fast",namespace="sriov",pod="a"}
        values: 18x29 stale
      - series: sriov_operator_resource_used_vfs{resource="openshift.io/fast",namespace="sriov",pod="b"}
        values: _x31 18x28 18x9
    promql_expr_test:
      - {eval_time: 14m, expr: *firing}
      - eval_time: 15m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorResourceAlmostUsedUp",resource="openshift.io/fast"}'}
      - eval_time: 32m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorResourceAlmostUsedUp",resource="openshift.io/fast"}'}
      - {eval_time: 60m, expr: *firing}

  - name: the config is not ready
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_object_problem{kind="SriovOperatorConfig",name="default",problem="NotReady",namespace="sriov",pod="a"}
        values: 1x29 stale
      - series: sriov_operator_object_problem{kind="SriovOperatorConfig",name="default",problem="NotReady",namespace="sriov",pod="b"}
        values: _x31 1x28 stale
    promql_expr_test:
      - {eval_time: 9m, expr: *firing}
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorConfigNotReady"}'}
      - eval_time: 32m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorConfigNotReady"}'}
      - {eval_time: 63m, expr: *firing}

  - name: the config is degraded
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_object_problem{kind="SriovOperatorConfig",name="default",problem="Degraded",namespace="sriov",pod="a"}
        values: 1x29 stale
      - series: sriov_operator_object_problem{kind="SriovOperatorConfig",name="default",problem="Degraded",namespace="sriov",pod="b"}
        values: _x31 1x28 stale
    promql_expr_test:
      - {eval_time: 9m, expr: *firing}
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorConfigDegraded"}'}
      - eval_time: 32m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorConfigDegraded"}'}
      - {eval_time: 63m, expr: *firing}

  - name: a node is down, and a network is invalid
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_object_problem{kind="SriovNetworkNodePolicy",name="fast",problem="NotReady",namespace="sriov",pod="a"}
        values: 1x29 stale
      - series: sriov_operator_object_problem{kind="SriovNetworkNodePolicy",name="fast",problem="NotReady",namespace="sriov",pod="b"}
        values: _x31 1x28 stale
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",name="w-0",problem="NotReady",namespace="sriov",pod="a"}
        values: 1x29 stale
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",name="w-0",problem="NotReady",namespace="sriov",pod="b"}
        values: _x31 1x28 stale
      - series: sriov_operator_object_problem{kind="SriovNetwork",name="team/net",problem="NotReady",namespace="sriov",pod="a"}
        values: 1x29 stale
      - series: sriov_operator_object_problem{kind="SriovNetwork",name="team/net",problem="NotReady",namespace="sriov",pod="b"}
        values: _x31 1x28 stale
    promql_expr_test:
      - {eval_time: 14m, expr: *firing}
      - eval_time: 15m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorObjectNotReady",kind="SriovNetworkNodePolicy",name="fast"}'}
          - {value: 1, labels: '{alertname="SriovOperatorObjectNotReady",kind="SriovNetwork",name="team/net"}'}
      - eval_time: 32m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorObjectNotReady",kind="SriovNetworkNodePolicy",name="fast"}'}
          - {value: 1, labels: '{alertname="SriovOperatorObjectNotReady",kind="SriovNetwork",name="team/net"}'}
      - {eval_time: 63m, expr: *firing}

  - name: a resource loses all its VFs
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_nodes{phase="NotOffered",namespace="sriov",pod="a"}
        values: 5x29 stale
      - series: sriov_operator_nodes{phase="NotOffered",namespace="sriov",pod="b"}
        values: _x31 5x28 0x9
      - series: sriov_operator_object_problem{kind="SriovNetworkNodePolicy",name="fast",problem="Degraded",namespace="sriov",pod="a"}
        values: 1x29 stale
      - series: sriov_operator_object_problem{kind="SriovNetworkNodePolicy",name="fast",problem="Degraded",namespace="sriov",pod="b"}
        values: _x31 1x28 stale
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",name="w-0",problem="Degraded",namespace="sriov",pod="a"}
        values: 1x29 stale
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",name="w-0",problem="Degraded",namespace="sriov",pod="b"}
        values: _x31 1x28 stale
      - series: sriov_operator_resource_capacity_vfs{resource="openshift.io/fast",namespace="sriov",pod="a"}
        values: 0x59 20x9
      - series: sriov_operator_resource_used_vfs{resource="openshift.io/fast",namespace="sriov",pod="a"}
        values: 4x69
    promql_expr_test:
      - {eval_time: 4m, expr: *firing}
      - eval_time: 5m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorResourceNotOffered",phase="NotOffered"}'}
          - {value: 1, labels: '{alertname="SriovOperatorObjectDegraded",kind="SriovNetworkNodePolicy",name="fast"}'}
      - eval_time: 32m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorResourceNotOffered",phase="NotOffered"}'}
          - {value: 1, labels: '{alertname="SriovOperatorObjectDegraded",kind="SriovNetworkNodePolicy",name="fast"}'}
      - {eval_time: 63m, expr: *firing}

  - name: one node stays down while two others reboot in turn
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",name="w-0",problem="Down",namespace="sriov",pod="a"}
        values: 1x49 stale
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",name="w-1",problem="Down",namespace="sriov",pod="a"}
        values: 1x19 stale
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",name="w-2",problem="Down",namespace="sriov",pod="a"}
        values: _x20 1x19 stale
    promql_expr_test:
      - {eval_time: 29m, expr: *firing}
      - eval_time: 35m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorNodeDown",name="w-0"}'}
      - {eval_time: 53m, expr: *firing}

  - name: a node loses its link, and another has a pod without its VF, with and without the token
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",name="w-0",problem="NoLink",namespace="sriov",pod="a"}
        values: 1x9 stale
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",name="w-0",problem="NoLink",namespace="sriov",pod="b"}
        values: _x11 1x8 stale
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",id="1a2b3c4d",problem="PodWithoutVf",namespace="sriov",pod="b"}
        values: 1x19 stale
    promql_expr_test:
      - {eval_time: 4m, expr: *firing}
      - eval_time: 5m
        expr: *firing
        exp_samples: &impaired
          - {value: 1, labels: '{alertname="SriovOperatorNodeImpaired",name="w-0",problem="NoLink"}'}
          - {value: 1, labels: '{alertname="SriovOperatorNodeImpaired",id="1a2b3c4d",problem="PodWithoutVf"}'}
      - {eval_time: 12m, expr: *firing, exp_samples: *impaired}
      - {eval_time: 23m, expr: *firing}

  - name: without the token, the time still counts for each node
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",id="00000001",problem="Down",namespace="sriov",pod="a"}
        values: 1x19 stale
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",id="00000002",problem="Down",namespace="sriov",pod="a"}
        values: _x20 1x35
    promql_expr_test:
      - {eval_time: 40m, expr: *firing}
      - eval_time: 50m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorNodeDown",id="00000002"}'}

  - name: a PodDisruptionBudget blocks a drain
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",name="w-0",problem="DrainBlocked",namespace="sriov",pod="a"}
        values: 1x29 stale
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",name="w-0",problem="DrainBlocked",namespace="sriov",pod="b"}
        values: _x31 1x28 stale
    promql_expr_test:
      - {eval_time: 14m, expr: *firing}
      - eval_time: 15m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorDrainBlocked",name="w-0"}'}
      - eval_time: 32m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorDrainBlocked",name="w-0"}'}
      - {eval_time: 63m, expr: *firing}

  - name: a canary has failed
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_held_nodes{reason="CanaryFailed",namespace="sriov",pod="a"}
        values: 9x29 stale
      - series: sriov_operator_held_nodes{reason="CanaryFailed",namespace="sriov",pod="b"}
        values: _x31 9x28 0x9
    promql_expr_test:
      - {eval_time: 14m, expr: *firing}
      - eval_time: 15m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorRolloutStopped",reason="CanaryFailed"}'}
      - eval_time: 32m
        expr: *firing
        exp_samples:
          - {value: 1, labels: '{alertname="SriovOperatorRolloutStopped",reason="CanaryFailed"}'}
      - {eval_time: 63m, expr: *firing}

  - name: a healthy rollout is quiet
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_nodes{phase="WaitingForDrain",namespace="sriov",pod="a"}
        values: 9x119 0x60
      - series: sriov_operator_nodes{phase="Draining",namespace="sriov",pod="a"}
        values: 1x119 0x60
      - series: sriov_operator_nodes{phase="Offering",namespace="sriov",pod="a"}
        values: 1x119 0x60
      - series: sriov_operator_nodes{phase="NotOffered",namespace="sriov",pod="a"}
        values: 0x180
      - series: sriov_operator_stalled_nodes{namespace="sriov",pod="a"}
        values: 0x180
      - series: sriov_operator_held_nodes{reason="WaitingForCanary",namespace="sriov",pod="a"}
        values: 9x59 0x120
      # A PodDisruptionBudget delays one drain after the other.
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",name="w-0",problem="DrainBlocked",namespace="sriov",pod="a"}
        values: 1x9 stale
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",name="w-1",problem="DrainBlocked",namespace="sriov",pod="a"}
        values: _x10 1x9 stale
      - series: sriov_operator_object_problem{kind="SriovNetworkNodeState",name="w-2",problem="DrainBlocked",namespace="sriov",pod="a"}
        values: _x20 1x9 stale
      # A pod starts slowly, a policy is replaced, and a network precedes its namespace.
      - series: sriov_operator_object_problem{kind="SriovOperatorConfig",name="default",problem="NotReady",namespace="sriov",pod="a"}
        values: _x10 1x4 stale
      - series: sriov_operator_held_nodes{reason="ObjectMissing",namespace="sriov",pod="a"}
        values: 9 0x179
      - series: sriov_operator_object_problem{kind="SriovNetwork",name="team/net",problem="NotReady",namespace="sriov",pod="a"}
        values: 1x2 stale
      - series: controller_runtime_reconcile_total{controller="drain",result="requeue_after",namespace="sriov",pod="a"}
        values: 0+20x180
      - series: controller_runtime_reconcile_total{controller="drain",result="error",namespace="sriov",pod="a"}
        values: 0x9 2x9 4x9 6x150
      - series: sriov_operator_drift_repairs_total{component="node-states",namespace="sriov",pod="a"}
        values: 0x9 20x170
      - series: sriov_operator_resource_capacity_vfs{resource="openshift.io/fast",namespace="sriov",pod="a"}
        values: 20x9 16x9 20x160
      - series: sriov_operator_resource_used_vfs{resource="openshift.io/fast",namespace="sriov",pod="a"}
        values: 15x180
      # The webhooks answer quickly, and deny some objects.
      - series: apiserver_admission_webhook_rejection_count{name="operator-webhook.sriovnetwork.openshift.io",error_type="no_error"}
        values: 0+1x180
      - series: controller_runtime_webhook_requests_total{webhook="/mutate",code="200",namespace="sriov",pod="a"}
        values: 0+100x180
      - series: controller_runtime_webhook_latency_seconds_bucket{webhook="/mutate",le="0.5",namespace="sriov",pod="a"}
        values: 0+100x180
      - series: controller_runtime_webhook_latency_seconds_bucket{webhook="/mutate",le="+Inf",namespace="sriov",pod="a"}
        values: 0+100x180
      # The certificate is valid for one day, and its renewal is not due.
      - series: sriov_operator_certificate_expiry_timestamp_seconds{certificate="injector",namespace="sriov",pod="a"}
        values: 86400x180
      - series: sriov_operator_certificate_renewal_deadline_timestamp_seconds{certificate="injector",namespace="sriov",pod="a"}
        values: 72000x180
      - series: sriov_operator_certificate_invalid{certificate="injector",namespace="sriov",pod="a"}
        values: 0x9 1 0x169
      - series: sriov_operator_store_fresh_timestamp_seconds{store="nodes",namespace="sriov",pod="a"}
        values: 0+60x180
    promql_expr_test:
      - &never
        eval_time: 180m
        expr: count_over_time(ALERTS{alertstate="firing"}[4h])

  - name: a paused rollout is quiet
    interval: 1m
    input_series:
      - *leader
      - series: sriov_operator_held_nodes{reason="Paused",namespace="sriov",pod="a"}
        values: 9x180
      - series: sriov_operator_held_nodes{reason="OutsideMaintenanceWindow",namespace="sriov",pod="a"}
        values: 5x180
      - series: sriov_operator_held_nodes{reason="LabelMissing",namespace="sriov",pod="a"}
        values: 1x180
      - series: sriov_operator_held_nodes{reason="CanaryFailed",namespace="sriov",pod="a"}
        values: 0x180
      - series: sriov_operator_nodes{phase="WaitingForDrain",namespace="sriov",pod="a"}
        values: 3x180
      - series: sriov_operator_objects{kind="SriovNetworkNodePolicy",ready="False",namespace="sriov",pod="a"}
        values: 1x180
      - series: sriov_operator_stalled_nodes{namespace="sriov",pod="a"}
        values: 0x180
    promql_expr_test:
      - *never

  - name: a failover is quiet
    interval: 1m
    input_series:
      # The node of the leader fails. Calls fail until the Service has dropped its pod.
      - series: leader_election_master_status{name="sriov-operator",namespace="sriov",pod="a"}
        values: 1x29 stale
      - series: leader_election_master_status{name="sriov-operator",namespace="sriov",pod="b"}
        values: 0x30 1x149
      - series: kube_deployment_spec_replicas{deployment="sriov-network-operator",namespace="sriov"}
        values: 2x180
      - series: kube_deployment_status_replicas_ready{deployment="sriov-network-operator",namespace="sriov"}
        values: 2x29 1x6 2x143
      - series: apiserver_admission_webhook_rejection_count{name="operator-webhook.sriovnetwork.openshift.io",error_type="calling_webhook_error"}
        values: 0x29 2 3x149
      - series: apiserver_admission_webhook_fail_open_count{name="network-resources-injector-config.k8s.io"}
        values: 0x29 20 30x149
      - series: controller_runtime_webhook_requests_total{webhook="/mutate",code="503",namespace="sriov",pod="b"}
        values: 0x29 5 9x149
      - series: controller_runtime_reconcile_total{controller="drain",result="error",namespace="sriov",pod="b"}
        values: _x31 0 10 20x147
      - series: sriov_operator_store_fresh_timestamp_seconds{store="nodes",namespace="sriov",pod="a"}
        values: 0+60x29 stale
      - series: sriov_operator_store_fresh_timestamp_seconds{store="nodes",namespace="sriov",pod="b"}
        values: 0+60x180
      - series: sriov_operator_store_unavailable{store="nodes",namespace="sriov",pod="b"}
        values: 0x29 1 0x149
      - series: sriov_operator_object_problem{kind="SriovOperatorConfig",name="default",problem="Degraded",namespace="sriov",pod="b"}
        values: _x31 1 stale
      - series: sriov_operator_stalled_nodes{namespace="sriov",pod="a"}
        values: 0x29 stale
      - series: sriov_operator_stalled_nodes{namespace="sriov",pod="b"}
        values: _x31 0x149
    promql_expr_test:
      - *never
