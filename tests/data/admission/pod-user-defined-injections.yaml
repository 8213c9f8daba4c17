apiVersion: v1
kind: ConfigMap
metadata:
  name: nri-control-switches
  namespace: sriov-network-operator
data:
  config.json: |
    {"user-defined-injections": {"example.com/fast": {
      "op": "add", "path": "/metadata/annotations", "value": {"k8s.v1.cni.cncf.io/networks": "fast"}}}}
---
apiVersion: v1
kind: Pod
metadata:
  name: app
  namespace: default
  labels:
    example.com/fast: "true"
spec:
  containers:
    - name: app
      image: example.com/app:1

# Output:
# -: Pod default/app: ok
#   injected: /spec/containers/0/resources = {"limits":{"openshift.io/fast_nics":"1"},"requests":{"openshift.io/fast_nics":"1"}}
#   injected: /spec/containers/0/volumeMounts = [{"mountPath":"/etc/podnetinfo","name":"podnetinfo","readOnly":true}]
#   injected: /spec/volumes = [{"downwardAPI":{"items":[{"fieldRef":{"fieldPath":"metadata.labels"},"path":"labels"},{"fieldRef":{"fieldPath":"metadata.annotations"},"path":"annotations"}]},"name":"podnetinfo"}]
#   injected: /metadata/annotations = {"k8s.v1.cni.cncf.io/networks":"fast"}
# 1 checked, 0 denied, 1 skipped
