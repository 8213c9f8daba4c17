# Installs the operator from the catalog of catalog-source.yaml.
apiVersion: operators.coreos.com/v1
kind: OperatorGroup
metadata:
  name: sriov-operator
spec:
  targetNamespaces: [openshift-sriov-network-operator]
---
apiVersion: operators.coreos.com/v1alpha1
kind: Subscription
metadata:
  name: sriov-operator
spec:
  name: sriov-operator
  channel: alpha
  source: sriov-operator
  sourceNamespace: openshift-sriov-network-operator
  # The bundle expects OpenShift. On Kubernetes, add these lines:
  # config:
  #   env:
  #     - { name: CLUSTER_TYPE, value: kubernetes }
  #     - { name: SRIOV_CNI_BIN_PATH, value: /opt/cni/bin }
  #     - { name: METRICS_EXPORTER_PROMETHEUS_OPERATOR_ENABLED, value: "false" }
