apiVersion: v1
kind: Pod
metadata:
  name: app
  namespace: default
  annotations:
    v1.multus-cni.io/default-network: "fast,fast"
spec:
  containers:
    - name: app
      image: example.com/app:1

# Output:
# -: Pod default/app: denied
#   line 7: metadata.annotations[v1.multus-cni.io/default-network]: Invalid value: "fast,fast": selects 2 networks, but a pod has one default network
# 1 checked, 1 denied, 0 skipped
