apiVersion: v1
kind: Pod
metadata:
  name: app
  namespace: default
  annotations:
    k8s.v1.cni.cncf.io/networks: '[{"name": "../../x"}]'
spec:
  containers:
    - name: app
      image: example.com/app:1

# Output:
# -: Pod default/app: denied
#   line 7: metadata.annotations[k8s.v1.cni.cncf.io/networks]: Invalid value: "{\"name\": \"../../x\"}": element 1: name "../../x" must have 1 to 253 lower case letters, digits, '-' and '.', and begin and end with a letter or digit
# 1 checked, 1 denied, 0 skipped
