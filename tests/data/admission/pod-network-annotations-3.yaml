apiVersion: v1
kind: Pod
metadata:
  name: app
  namespace: default
  annotations:
    k8s.v1.cni.cncf.io/networks: "fast,"
spec:
  containers:
    - name: app
      image: example.com/app:1

# Output:
# -: Pod default/app: ok
#   warning: annotation k8s.v1.cni.cncf.io/networks: the injector ignores empty elements between commas, but Multus does not
#   injected: /spec/containers/0/resources = {"limits":{"openshift.io/fast_nics":"1"},"requests":{"openshift.io/fast_nics":"1"}}
#   injected: /spec/containers/0/volumeMounts = [{"mountPath":"/etc/podnetinfo","name":"podnetinfo","readOnly":true}]
#   injected: /spec/volumes = [{"downwardAPI":{"items":[{"fieldRef":{"fieldPath":"metadata.annotations"},"path":"annotations"}]},"name":"podnetinfo"}]
# 1 checked, 0 denied, 0 skipped
