{% if dedicated %}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: network-resources-injector-sa
  namespace: {{ namespace }}
{% endif %}
