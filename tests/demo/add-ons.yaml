# Stand-ins for the other programs of a cluster with SR-IOV. The commands look for Multus and
# Whereabouts, and examples/kubevirt.yaml needs the CRD of KubeVirt.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: multus
  namespace: kube-system
spec:
  selector:
    matchLabels: {app: multus}
  template:
    metadata:
      labels: {app: multus}
    spec:
      containers:
        - {name: multus, image: "example.com/multus-cni:test"}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ippools.whereabouts.cni.cncf.io
spec:
  group: whereabouts.cni.cncf.io
  scope: Namespaced
  names:
    plural: ippools
    kind: IPPool
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          x-kubernetes-preserve-unknown-fields: true
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: virtualmachines.kubevirt.io
spec:
  group: kubevirt.io
  scope: Namespaced
  names:
    plural: virtualmachines
    kind: VirtualMachine
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          x-kubernetes-preserve-unknown-fields: true
