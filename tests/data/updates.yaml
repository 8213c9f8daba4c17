# Updates whose result depends on the merge. The object `first` is applied or created, and then gets `patch` from another client.
# After that, `update` is applied, and the stored object has the values in `stored`.
- kind: SriovOperatorConfig
  verb: create
  first: {spec: {enableInjector: true, enableOperatorWebhook: true}}
  update: {spec: {logLevel: 1}}
  stored: {/spec/enableInjector: true, /spec/logLevel: 1}
- kind: SriovNetworkNodePolicy
  first: {spec: &policy {resourceName: fast, numVfs: 4, priority: 9, nicSelector: {pfNames: [ens1f0]}, nodeSelector: {kubernetes.io/os: linux}}}
  patch: {spec: {nodeSelector: {rack: a}, mtu: 9000}}
  update: {spec: {<<: *policy, numVfs: 8}}
  stored: {/spec/nodeSelector/rack: a, /spec/mtu: 9000, /spec/numVfs: 8}
- kind: SriovNetworkNodePolicy
  verb: create
  first: {spec: *policy}
  update: {spec: {numVfs: 8}}
  stored: {/spec/resourceName: fast, /spec/numVfs: 8}
- kind: SriovNetworkPoolConfig
  first: {spec: {nodeSelector: {matchLabels: {rack: a}}}}
  patch: {spec: {maxUnavailable: 1}}
  update: {spec: {nodeSelector: {matchExpressions: [{key: rack, operator: Exists}]}}}
  stored: {/spec/maxUnavailable: 1, /spec/nodeSelector/matchLabels: null}
- kind: SriovNetwork
  first: {metadata: {labels: {a: b}}, spec: {resourceName: fast, trust: "on", linkState: auto}}
  patch: {metadata: {annotations: {c: d}}, spec: {vlan: 10}}
  update: {spec: {resourceName: fast, linkState: enable}}
  stored: {/spec/vlan: 10, /spec/trust: null, /metadata/labels/a: null, /metadata/annotations/c: d}
- kind: SriovNetwork
  first: {metadata: {labels: {a: b}}, spec: {resourceName: fast, vlan: 5, trust: "on"}}
  patch: {metadata: {labels: {c: d}}, spec: {vlan: 10, trust: "off"}}
  update: {spec: {resourceName: fast, vlan: 5, logLevel: debug}}
  stored: {/spec/vlan: 5, /spec/logLevel: debug}
