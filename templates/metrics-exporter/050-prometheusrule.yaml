{% if settings.metrics_exporter.prometheus_operator and settings.metrics_exporter.prometheus_rules %}
# Adds the pod of each virtual function to its counters.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: sriov-vf-rules
  namespace: {{ namespace }}
  labels: {{ settings.metrics_exporter.prometheus_rule_labels }}
spec:
  groups:
    - name: sriov-network-metrics-operator.rules
      interval: 30s
      rules:
        {% for metric in [
          "sriov_vf_tx_packets", "sriov_vf_rx_packets", "sriov_vf_tx_bytes", "sriov_vf_rx_bytes",
          "sriov_vf_tx_dropped", "sriov_vf_rx_dropped", "sriov_vf_rx_broadcast", "sriov_vf_rx_multicast",
        ] %}
        - record: {{ "network:" ~ metric }}
          expr: {{ metric ~ " * on (pciAddr,node) group_left(pod,namespace,dev_type) sriov_kubepoddevice\n" }}
        {% endfor %}
{% endif %}
