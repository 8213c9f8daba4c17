apiVersion: v1
kind: Service
metadata:
  name: sriov-network-metrics-exporter-service
  namespace: {{ namespace }}
  labels:
    name: sriov-network-metrics-exporter-service
  annotations:
    prometheus.io/target: "true"
    service.beta.openshift.io/serving-cert-secret-name: {{ secret_name if service_ca else none }}
spec:
  selector:
    app: sriov-network-metrics-exporter
  ports:
    - name: sriov-network-metrics
      port: {{ port }}
      protocol: TCP
      targetPort: {{ port }}
