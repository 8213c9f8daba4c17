apiVersion: v1
kind: Service
metadata:
  name: sriov-network-metrics-exporter-service
  namespace: {{ namespace }}
  labels:
    name: sriov-network-metrics-exporter-service
  annotations:
    prometheus.io/target: "true"
    service.beta.openshift.io/serving-cert-secret-name: {{ settings.metrics_exporter.secret_name if certificate_mode == "service-ca" else none }}
spec:
  selector:
    app: sriov-network-metrics-exporter
  ports:
    - name: sriov-network-metrics
      port: {{ settings.metrics_exporter.port }}
      protocol: TCP
      targetPort: {{ settings.metrics_exporter.port }}
