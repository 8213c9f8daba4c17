{% if prometheus and prometheus.deploy_rules %}
# A virtual function's counters, with the pod that has it.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: sriov-vf-rules
  namespace: {{ namespace }}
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
