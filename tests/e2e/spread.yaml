# One pod with a virtual function on each node, without a budget.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: spread
  namespace: sriov-e2e
spec:
  replicas: NODE_COUNT
  selector:
    matchLabels:
      app: spread
  template:
    metadata:
      labels:
        app: spread
      annotations:
        k8s.v1.cni.cncf.io/networks: fast
    spec:
      tolerations:
        - key: node-role.kubernetes.io/control-plane
          operator: Exists
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app: spread
      containers:
        - name: app
          image: NODE_IMAGE
