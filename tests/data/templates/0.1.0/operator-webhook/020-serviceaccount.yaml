{% if dedicated %}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: operator-webhook-sa
  namespace: {{ namespace }}
{% endif %}
