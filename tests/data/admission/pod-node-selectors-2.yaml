apiVersion: k8s.cni.cncf.io/v1
kind: NetworkAttachmentDefinition
metadata:
  name: here
  namespace: default
  annotations:
    k8s.v1.cni.cncf.io/nodeSelector: rack=a
---
apiVersion: k8s.cni.cncf.io/v1
kind: NetworkAttachmentDefinition
metadata:
  name: there
  namespace: default
  annotations:
    k8s.v1.cni.cncf.io/nodeSelector: rack=b
---
apiVersion: v1
kind: Pod
metadata:
  name: app
  namespace: default
  annotations:
    k8s.v1.cni.cncf.io/networks: "here,there"
spec:
  containers:
    - name: app
      image: example.com/app:1

# Output:
# -: Pod default/app: denied
#   line 23: metadata.annotations[k8s.v1.cni.cncf.io/networks]: Invalid value: "there": network attachment definitions default/here and default/there require different values of the node label rack: "a" and "b"
# 1 checked, 1 denied, 2 skipped
