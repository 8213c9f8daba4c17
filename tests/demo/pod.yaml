# A pod that selects the network of the demo twice.
apiVersion: v1
kind: Pod
metadata:
  name: app
  namespace: default
  annotations:
    k8s.v1.cni.cncf.io/networks: demo,demo
spec:
  containers:
    - name: app
      image: example.com/app:1
