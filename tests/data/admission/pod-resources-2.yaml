apiVersion: v1
kind: Pod
metadata:
  name: app
  namespace: default
  annotations:
    k8s.v1.cni.cncf.io/networks: "fast, fast"
spec:
  containers:
    - name: app
      image: example.com/app:1
      resources:
        requests: {openshift.io/fast_nics: "2"}
        limits: {openshift.io/fast_nics: "2"}

# Output:
# -: Pod default/app: ok
#   injected: /spec/containers/0/volumeMounts = [{"mountPath":"/etc/podnetinfo","name":"podnetinfo","readOnly":true}]
#   injected: /spec/volumes = [{"downwardAPI":{"items":[{"fieldRef":{"fieldPath":"metadata.annotations"},"path":"annotations"}]},"name":"podnetinfo"}]
# 1 checked, 0 denied, 0 skipped
