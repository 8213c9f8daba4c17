# Ways to write our manifests. `check --offline` and `kubectl apply --dry-run=server` get each variant in the place of the $.
# With `differs`, their verdicts are not the same, and docs/reference/differences.md has this text.
- manifest: &network |
    apiVersion: sriovnetwork.openshift.io/v1
    kind: SriovNetwork
    metadata:
      name: net
      namespace: sriov-network-operator
    spec:
      resourceName: fast
      $
  variants:
    - "vlan: 10"
    - "vlan: 0100"
    - "vlan: 08"
    - "vlan: 0x10"
    - "vlan: 0o17"
    - "vlan: 0b11"
    - "vlan: 1_0"
    - "vlan: +5"
    - "vlan: -1"
    - "vlan: 8.5"
    - "vlan: 1e2"
    - "vlan: 1e"
    - "vlan: .5"
    - "vlan: 5."
    - "vlan: '10'"
    - "vlan: ~"
    - "vlan:"
    - "vlan: yes"
    - "vlan: 5000"
    - "vlan: 1:30"
    - "vlan: [1]"
    - "vlan: !!int '7'"
    - "vlan: !!str 7"
    - "vlan: &a 7"
    - "vlan: *a"
    - "vlan: 7 # seven"
    - "vlan: 7#seven"
    - "vlan: 00"
    - "vlan: 1,000"
    - "vlan: 99999999999999999999"
    - "vlan:1"
    - "vlan:\t1"
    - "\tvlan: 1"
    - "Vlan: 1"
    - "vlan: 1\n  vlan: 2"
    - "trust: on"
    - "trust: 'on'"
    - "trust: maybe"
    - "unknown:"
    - "<<: {vlan: 3}"
    - "<<: [{vlan: 3}, {vlan: x}]"
    - "vlan: x\n  <<: {vlan: 3}"
    - "<<: {vlan: 3}\n  vlan: x"
    - "<<: 5"
    - "ipam: {}"
    - "ipam: >\n    {}"
    - "logFile: .inf"
    - "networkNamespace: 2024-01-01"
    - "networkNamespace: 123"
    - "\nextra: 1"
    - "\nstatus: {}"
    - "# \x1a"
    - "\n...\nkind: Ignored"
- manifest: &metadata |
    apiVersion: sriovnetwork.openshift.io/v1
    kind: SriovIBNetwork
    spec:
      resourceName: fast
    metadata:
      namespace: sriov-network-operator
      name: net
      $
  variants:
    - "name: 123"
    - "name: My_Net"
    - "name:\n  generateName: net-"
    - "generateName: net-"
    - "generateName: A_"
    - "namespace: 123"
    - "Name: a"
    - "clusterName: a"
    - "label: {a: b}"
    - "labels: {a: 1.0}"
    - "labels: {a: 1.2.3}"
    - "labels: {a: network team}"
    - "labels: {a b: c}"
    - "labels: {a: no}"
    - "labels: {1: a}"
    - "labels: {a: }"
    - "labels: [a]"
    - "labels:"
    - "annotations: {a: true}"
    - "annotations: {a/b/c: d}"
    - "annotations: {Example.com/a: b}"
    - "finalizers: [example.com/a]"
    - "finalizers: [a b]"
    - "finalizers: a"
    - "finalizers: [orphan, foregroundDeletion]"
    - "creationTimestamp: null"
    - "creationTimestamp: 2024-01-01"
    - "creationTimestamp: 2024-01-01T00:00:00Z\n  generation: 3\n  resourceVersion: '5'\n  uid: a"
    - "generation: x"
    - "resourceVersion: 5"
    - "managedFields: [{unknown: a}]"
    - "ownerReferences: [{apiVersion: v1, kind: A, name: a, uid: a, controller: true}]"
    - "ownerReferences: [{apiVersion: v1, kind: A, name: a}]"
    - "ownerReferences: [{apiVersion: a/, kind: A, name: a, uid: a}]"
    - "ownerReferences: [{apiVersion: v1, kind: Event, name: a, uid: a}]"
    - "ownerReferences: [{apiVersion: v1, kind: A, name: a, uid: a, namespace: a}]"
    - "ownerReferences: [&a {apiVersion: v1, kind: A, name: a, uid: a, controller: true}, {<<: *a, uid: b}]"
- manifest: &policy |
    apiVersion: sriovnetwork.openshift.io/v1
    kind: SriovNetworkNodePolicy
    metadata: {name: fast, namespace: sriov-network-operator}
    spec:
      resourceName: fast
      nodeSelector: {rack: a}
      nicSelector: {pfNames: [ens1f0]}
      numVfs: 4
      $
  variants:
    - "driver: vfio-pci"
    - "isRDMA: true"
    - "isRdma: yes"
    - "priority: 05"
    - "priority: 100"
    - "numVfs: 8.0"
    - "numVfs:"
    - "nodeSelector: {rack: a, zone: }"
    - "nodeSelector: {rack: true}"
    - "nicSelector: {vendor: 8086}"
    - "nicSelector: {pfNames: ens1f0}"
    - "nicSelector: {pfNames: [ens1f0#0-1]}"
    - "nicSelector: {rootDevices: [0000:18:00.0]}"
    - "nicSelector:\n    pfNames:\n    - ens1f0\n    -"
- manifest: &pool |
    apiVersion: sriovnetwork.openshift.io/v1
    kind: SriovNetworkPoolConfig
    metadata: {name: pool, namespace: sriov-network-operator}
    spec:
      $
  variants:
    - ""
    - "maxUnavailable: 50%"
    - "maxUnavailable: 1.5"
    - "maxUnavailable: '1'"
    - "nodeSelector: {rack: a}"
    - "nodeSelector: {matchLabels: {rack: a}}"
    - "nodeSelector: {matchExpressions: [{key: rack, operator: In, values: [1]}]}"
- manifest: |
    apiVersion: sriovnetwork.openshift.io/v1
    kind: SriovOperatorConfig
    metadata: {name: default, namespace: sriov-network-operator}
    spec:
      $
  variants:
    - "disableDrain: off"
    - "disableDrain: 'false'"
    - "logLevel: 02"
    - "featureGates: {parallelNicConfig: On}"
    - "featureGates: [parallelNicConfig]"
    - "configDaemonEnvVars: {RETRIES: 5}"
    - "\nmetadata: {name: default, namespace: sriov-network-operator, annotations: {sriovnetwork.openshift.io/rollout-paused: true}}"
- manifest: |
    apiVersion: sriovnetwork.openshift.io/v1
    kind: OVSNetwork
    metadata: {name: net, namespace: sriov-network-operator}
    spec: {resourceName: fast, $}
  variants:
    - "trunk: [{minID: 010, maxID: 9}]"
    - "trunk: [{minId: 1, maxId: 9}]"
    - "trunk: [{id: 1, minID: }]"
- manifest: &header |
    $
    apiVersion: sriovnetwork.openshift.io/v1
    kind: SriovNetwork
    metadata: {name: net, namespace: sriov-network-operator}
    spec: {resourceName: fast}
  variants:
    - "---\n# a\n--- # b"
    - "kind: Hidden\nspec: {a: b}"
    - "a: b\n---"
    - "apiVersion: sriovnetwork.openshift.io/v1\nkind: SriovNetworks\nmetadata: {name: a}\n---"
    - "# a\n---\n\uFEFF# b"
- manifest: $
  variants:
    - '{"apiVersion": "sriovnetwork.openshift.io/v1", "kind": "SriovNetwork", "metadata": {"name": "a"}, "spec": {"resourceName": "a", "vlan": "x", "vlan": 8.0}}'
    - "\uFEFF{\"apiVersion\": \"sriovnetwork.openshift.io/v1\", \"kind\": \"OVSNetwork\", \"metadata\": {\"name\": \"a\"}}\n{\"apiVersion\": \"sriovnetwork.openshift.io/v1\", \"kind\": \"OVSNetwork\", \"metadata\": {\"name\": \"b\"}}"
    - "{apiVersion: v1, kind: Pod, metadata: {name: a, labels: {a: 1}}, spec: {containers: [{name: a, image: a}]}}"
- manifest: $
  refused_from: 38
  variants:
    - '{"apiVersion": "sriovnetwork.openshift.io/v1", "kind": "SriovNetworkList", "items": [{"metadata": {"name": "a"}, "spec": {"resourceName": "a"}}]}'

- manifest: *network
  flags: [--server-side]
  variants: ["vlan: 1", "vlan:", "logLevel:", "unknown:", "\nstatus:"]
- manifest: *metadata
  flags: [--server-side]
  variants: ["labels: {a: }", "labels:", "label:", "managedFields: [{manager: a}]"]
- manifest: *policy
  flags: [--server-side]
  variants: ["mtu:", "nodeSelector: {rack: a, zone: }"]
- manifest: *pool
  flags: [--server-side]
  variants: [""]
- manifest: *header
  variants: ["--- !!map", "%YAML 1.1\n---", "---# comment"]
- manifest: *network
  variants: ['logFile: "/a"# comment', "vlan: 1\n\t", "vlan: 1\n\t# comment", "vlan: 0X1F", "logFile: yEs"]

- manifest: *network
  differs: has no `metadata.namespace`
  variants: ["networkNamespace: apps\nmetadata: {name: net}"]
- manifest: *metadata
  differs: A namespace does not exist
  variants: ["namespace: missing"]
- manifest: *policy
  differs: selects no node or no NIC
  variants: ["nodeSelector: {rack: z}"]
- manifest: *network
  differs: "`status` has an unknown field"
  variants: ["\nstatus: {unknown: 1}"]
- manifest: *network
  differs: the escape `\/`
  variants: ['logFile: "\/a"']
- manifest: *network
  differs: the escape `\'`
  variants: ["logFile: \"\\'a\""]
- manifest: $
  differs: The `spec` of a pod
  variants: ["{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: a, unknown: 1}]}}"]
