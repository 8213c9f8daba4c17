apiVersion: v1
kind: Pod
metadata:
  name: app
  namespace: default
  annotations:
    k8s.v1.cni.cncf.io/networks: a/b/c
spec:
  containers:
    - name: app
      image: example.com/app:1

# Output:
# -: Pod default/app: denied
#   line 7: metadata.annotations[k8s.v1.cni.cncf.io/networks]: Invalid value: "a/b/c": element 1: more than one '/'; the format is [namespace/]name[@interface]
# 1 checked, 1 denied, 0 skipped
