{% if dedicated %}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: network-resources-injector-allow-traffic-api-server
  namespace: {{ namespace }}
spec:
  podSelector:
    matchLabels:
      app: network-resources-injector
  policyTypes:
    - Ingress
    - Egress
  ingress:
    # No rule for the probes: a NetworkPolicy never blocks the node of the pod, and the kubelet probes from there.
    - ports:
        - port: {{ port }}
          protocol: TCP
      {% if settings.webhook_clients %}
      from:
        {% for client in settings.webhook_clients %}
        - {{ client }}
        {% endfor %}
        # The operator calls a webhook before it registers the webhook.
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: sriov-operator
      {% endif %}
    {% if settings.metrics_clients != [] %}
    - ports:
        - port: 8080
          protocol: TCP
      {% if settings.metrics_clients %}
      from: {{ settings.metrics_clients }}
      {% endif %}
    {% endif %}
  egress:
    - ports:
        - port: {{ settings.injector_api_server_port }}
          protocol: TCP
{% endif %}
