apiVersion: v1
kind: Pod
metadata:
  name: app
  namespace: default
  annotations:
    k8s.v1.cni.cncf.io/networks: fast
    sriovnetwork.openshift.io/network-resources-container: dpkd
spec:
  containers:
    - name: proxy
      image: example.com/proxy:1
    - name: dpdk
      image: example.com/app:1

# Output:
# -: Pod default/app: denied
#   line 8: metadata.annotations[sriovnetwork.openshift.io/network-resources-container]: Invalid value: "dpkd": must be one of the containers and sidecars of the pod: "proxy", "dpdk"
# 1 checked, 1 denied, 0 skipped
