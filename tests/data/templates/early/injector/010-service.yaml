apiVersion: v1
kind: Service
metadata:
  name: network-resources-injector-service
  namespace: {{ namespace }}
  annotations: {{ service_annotations or none }}
spec:
  ports:
    - port: 443
      protocol: TCP
      targetPort: {{ target_port }}
  selector:
    {% if dedicated %}
    app: network-resources-injector
    {% else %}
    app.kubernetes.io/name: sriov-operator
    {% endif %}
