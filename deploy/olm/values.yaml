# Set by bundle.sh.
objects: []
# The permissions of the operator for the variables that the bundle or a Subscription sets.
extraRules:
  # It adds BUNDLED_NICS to the list of supported NICs. OpenShift lets a client remove an owner of
  # an object only if the client may delete the object.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [supported-nic-ids]
    verbs: [get, update, delete]
  # With CLUSTER_TYPE=kubernetes, it issues its own certificates.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  # After a migration, it keeps the Secrets of the upstream bundle.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [operator-webhook-service, network-resources-injector-secret]
    verbs: [get, list, watch, patch, delete]
# The example that OLM shows for each kind.
examples:
  - apiVersion: sriovnetwork.openshift.io/v1
    kind: SriovOperatorConfig
    metadata: { name: default, namespace: openshift-sriov-network-operator }
    spec: { enableInjector: true, enableOperatorWebhook: true, logLevel: 0 }
  - apiVersion: sriovnetwork.openshift.io/v1
    kind: SriovNetworkNodePolicy
    metadata: { name: fast-nics, namespace: openshift-sriov-network-operator }
    spec:
      resourceName: fast_nics
      nodeSelector: { node-role.kubernetes.io/worker: "" }
      numVfs: 8
      nicSelector: { pfNames: [ens1f0] }
  - apiVersion: sriovnetwork.openshift.io/v1
    kind: SriovNetwork
    metadata: { name: fast, namespace: openshift-sriov-network-operator }
    spec: { resourceName: fast_nics, networkNamespace: default }
  - apiVersion: sriovnetwork.openshift.io/v1
    kind: SriovIBNetwork
    metadata: { name: infiniband, namespace: openshift-sriov-network-operator }
    spec: { resourceName: ib_nics, networkNamespace: default }
  - apiVersion: sriovnetwork.openshift.io/v1
    kind: OVSNetwork
    metadata: { name: offloaded, namespace: openshift-sriov-network-operator }
    spec: { resourceName: ovs_nics, networkNamespace: default }
  - apiVersion: sriovnetwork.openshift.io/v1
    kind: SriovNetworkPoolConfig
    metadata: { name: workers, namespace: openshift-sriov-network-operator }
    spec:
      maxUnavailable: 2
      nodeSelector: { matchLabels: { node-role.kubernetes.io/worker: "" } }
  - apiVersion: sriovnetwork.openshift.io/v1
    kind: SriovNetworkNodeState
    metadata: { name: worker-0, namespace: openshift-sriov-network-operator }
    spec: {}
