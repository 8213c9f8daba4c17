apiVersion: k8s.cni.cncf.io/v1
kind: NetworkAttachmentDefinition
metadata:
  name: here
  namespace: default
  annotations:
    k8s.v1.cni.cncf.io/nodeSelector: rack=a
---
apiVersion: v1
kind: Pod
metadata:
  name: app
  namespace: default
  annotations:
    k8s.v1.cni.cncf.io/networks: here
spec:
  containers:
    - name: app
      image: example.com/app:1

# Output:
# -: Pod default/app: ok
#   injected: /spec/nodeSelector = {"rack":"a"}
# 1 checked, 0 denied, 1 skipped
