apiVersion: v1
kind: Service
metadata:
  name: operator-webhook-service
  namespace: {{ namespace }}
  annotations: {{ service_annotations }}
spec:
  ports:
    - port: 443
      protocol: TCP
      targetPort: webhook
  selector:
    {% if dedicated %}
    app: operator-webhook
    {% else %}
    app.kubernetes.io/name: sriov-operator
    {% endif %}
