# States of resources, each with its health in Argo CD.
- health: Progressing
  message: has not reported
  object:
    kind: SriovNetworkNodePolicy
    metadata: {name: new, generation: 1}
- health: Healthy
  message: 2 of 2 nodes are ready
  object:
    kind: SriovNetworkNodePolicy
    metadata: {name: ready, generation: 3}
    status:
      matchedNodeCount: 2
      readyNodeCount: 2
      conditions:
        - {type: Ready, status: "True", reason: PolicyReady, message: 2 of 2 nodes are ready, observedGeneration: 3, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Progressing, status: "False", reason: AllNodesConfigured, message: "", observedGeneration: 3, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Degraded, status: "False", reason: NotDegraded, message: "", observedGeneration: 3, lastTransitionTime: "2026-12-20T00:59:00Z"}
- health: Progressing
  message: has not read the change
  object:
    kind: SriovNetworkNodePolicy
    metadata: {name: changed, generation: 4}
    status:
      conditions:
        - {type: Ready, status: "True", reason: PolicyReady, message: 2 of 2 nodes are ready, observedGeneration: 3, lastTransitionTime: "2026-12-20T01:00:00Z"}
- health: Progressing
  message: 1 node is being configured
  object:
    kind: SriovNetworkNodePolicy
    metadata: {name: progressing, generation: 1}
    status:
      matchedNodeCount: 2
      readyNodeCount: 1
      conditions:
        - {type: Ready, status: "False", reason: PartiallyApplied, message: 1 of 2 nodes are ready; 1 node is being configured, observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Progressing, status: "True", reason: SomeNodesProgressing, message: 1 node is being configured, observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Degraded, status: "False", reason: NotDegraded, message: "", observedGeneration: 1, lastTransitionTime: "2026-12-20T00:59:00Z"}
- health: Degraded
  message: "1 node failed or stalled: worker-3"
  object:
    kind: SriovNetworkNodePolicy
    metadata: {name: degraded, generation: 1}
    status:
      matchedNodeCount: 2
      readyNodeCount: 0
      conditions:
        - {type: Ready, status: "False", reason: PolicyNotReady, message: "0 of 2 nodes are ready; 1 node is being configured; 1 node failed or stalled: worker-3", observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Progressing, status: "True", reason: SomeNodesProgressing, message: 1 node is being configured, observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Degraded, status: "True", reason: SomeNodesFailed, message: "1 node failed or stalled: worker-3", observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
- health: Suspended
  message: 2 nodes wait
  object:
    kind: SriovNetworkNodePolicy
    metadata: {name: paused, generation: 1}
    status:
      matchedNodeCount: 3
      readyNodeCount: 1
      conditions:
        - {type: Ready, status: "False", reason: PartiallyApplied, message: "1 of 3 nodes are ready; 2 nodes wait: pool workers is paused", observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Progressing, status: "False", reason: Paused, message: "2 nodes wait: pool workers is paused", observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Degraded, status: "False", reason: NotDegraded, message: "", observedGeneration: 1, lastTransitionTime: "2026-12-20T00:59:00Z"}
- health: Suspended
  message: no node
  object:
    kind: SriovNetworkNodePolicy
    metadata: {name: without-nodes, generation: 1}
    status:
      matchedNodeCount: 0
      readyNodeCount: 0
      conditions:
        - {type: Ready, status: "False", reason: NoMatchingNodes, message: no node that runs the config daemon has the selected labels, observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Progressing, status: "False", reason: NotProgressing, message: "", observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Degraded, status: "False", reason: NotDegraded, message: "", observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
- health: Healthy
  message: waits for nodes
  object:
    kind: SriovNetworkNodePolicy
    metadata: {name: before-its-nodes, generation: 1}
    status:
      matchedNodeCount: 0
      readyNodeCount: 0
      conditions:
        - {type: Ready, status: "False", reason: WaitingForNodes, message: the policy waits for nodes with the labels of spec.nodeSelector, observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Progressing, status: "False", reason: WaitingForNodes, message: the policy waits for nodes with the labels of spec.nodeSelector, observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Degraded, status: "False", reason: NotDegraded, message: "", observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
- health: Degraded
  message: no NIC of node gpu-0
  object:
    kind: SriovNetworkNodePolicy
    metadata: {name: for-other-nodes, generation: 1}
    status:
      matchedNodeCount: 1
      readyNodeCount: 1
      conditions:
        - {type: Ready, status: "False", reason: PolicyDoesNotFit, message: "spec.nicSelector selects no NIC of node gpu-0, which has eth0 (8086 158b)", observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Progressing, status: "False", reason: NotProgressing, message: "", observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Degraded, status: "True", reason: PolicyDoesNotFit, message: "spec.nicSelector selects no NIC of node gpu-0, which has eth0 (8086 158b)", observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
- health: Progressing
  message: "ens1f0 numVfs: 0 -> 8"
  object:
    kind: SriovNetworkNodeState
    metadata: {name: worker-1, generation: 5}
    status:
      syncStatus: Succeeded
      conditions:
        - {type: Ready, status: "False", reason: NotReady, message: "the NICs do not have the new settings yet: ens1f0 numVfs: 0 -> 8", observedGeneration: 5, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Progressing, status: "True", reason: ApplyingConfiguration, message: "the NICs do not have the new settings yet: ens1f0 numVfs: 0 -> 8", observedGeneration: 5, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Degraded, status: "False", reason: NotDegraded, message: "", observedGeneration: 5, lastTransitionTime: "2026-12-20T01:00:00Z"}
- health: Healthy
  message: default/fast
  object:
    kind: SriovNetwork
    metadata: {name: fast, generation: 1}
    status:
      conditions:
        - {type: Ready, status: "True", reason: NetworkReady, message: NetworkAttachmentDefinition default/fast is provisioned, observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
- health: Progressing
  message: namespace
  object:
    kind: OVSNetwork
    metadata: {name: early, generation: 1}
    status:
      conditions:
        - {type: Ready, status: "False", reason: NamespaceNotFound, message: namespace apps does not exist, observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
- health: Degraded
  message: spec.ipam
  object:
    kind: SriovIBNetwork
    metadata: {name: invalid, generation: 1}
    status:
      conditions:
        - {type: Ready, status: "False", reason: NetworkAttachmentDefinitionInvalid, message: "spec.ipam: must be JSON", observedGeneration: 1, lastTransitionTime: "2026-12-20T01:00:00Z"}
- health: Healthy
  message: All enabled components
  object:
    kind: SriovOperatorConfig
    metadata: {name: default, generation: 2}
    status:
      conditions:
        - {type: Ready, status: "True", reason: OperatorConfigReady, message: All enabled components are deployed., observedGeneration: 2, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Degraded, status: "True", reason: Warnings, message: "spec.featureGates[typo] is unknown", observedGeneration: 2, lastTransitionTime: "2026-12-20T01:00:00Z"}
- health: Healthy
  message: "not ready: spec.configurationMode is systemd"
  object:
    kind: SriovOperatorConfig
    metadata: {name: default, generation: 2}
    status:
      conditions:
        - {type: Ready, status: "False", reason: UnsupportedConfiguration, message: "spec.configurationMode is systemd", observedGeneration: 2, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Degraded, status: "False", reason: AsExpected, message: "", observedGeneration: 2, lastTransitionTime: "2026-12-20T01:00:00Z"}
- health: Healthy
  message: "not ready: DaemonSet"
  object:
    kind: SriovOperatorConfig
    metadata: {name: default, generation: 2}
    status:
      conditions:
        - {type: Ready, status: "False", reason: OperatorConfigSyncFailed, message: DaemonSet sriov-device-plugin is not ready, observedGeneration: 2, lastTransitionTime: "2026-12-20T01:00:00Z"}
        - {type: Degraded, status: "True", reason: Warnings, message: "spec.featureGates[typo] is unknown", observedGeneration: 2, lastTransitionTime: "2026-12-20T01:00:00Z"}
- health: Healthy
  message: MachineConfigPool worker
  object:
    kind: SriovNetworkPoolConfig
    metadata: {name: offload, generation: 1}
    spec: {ovsHardwareOffloadConfig: {name: worker}}
