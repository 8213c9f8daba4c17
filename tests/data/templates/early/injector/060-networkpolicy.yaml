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
    # Webhook, probes, metrics: what the process listens on.
    - ports:
        - port: {{ target_port }}
          protocol: TCP
        - port: 8081
          protocol: TCP
        - port: 8080
          protocol: TCP
  egress:
    - ports:
        - port: {{ dedicated.api_server_port }}
          protocol: TCP
{% endif %}
