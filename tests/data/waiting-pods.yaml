# Pods that wait for a node, for tests/cluster/commands/explain/scheduler.rs. The nodes are n0 and n1.
name: vfs
nodes:
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
    used: {openshift.io/fast: "2"}
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
    used: {openshift.io/fast: "2"}
limits: {openshift.io/fast: "1"}
said: ["Increase numVfs", "drains", "!also lack"]
remedy: {offer-vfs: 4}
---
name: vfs-at-the-limit-of-the-nic
nodes:
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 2]
    used: {openshift.io/fast: "2"}
limits: {openshift.io/fast: "1"}
said: ["Stop other pods", "!Increase numVfs"]
remedy: stop-pods
---
name: more-vfs-than-a-node-has
nodes:
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
limits: {openshift.io/fast: "3"}
said: ["Increase numVfs", "!stop other pods"]
remedy: {offer-vfs: 4}
---
name: vfs-beside-a-taint
nodes:
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
    spec: {taints: [{key: example.com/ran, value: "yes", effect: NoSchedule}]}
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
    used: {openshift.io/fast: "2"}
limits: {openshift.io/fast: "1"}
said: ["Increase numVfs"]
remedy: {offer-vfs: 4}
---
name: vfs-beside-a-cordon
nodes:
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
    used: {openshift.io/fast: "2"}
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
    spec: {unschedulable: true}
limits: {openshift.io/fast: "1"}
said: ["n1 has enough free devices", "uncordon it", "!top other pods"]
remedy: uncordon
---
name: vfs-and-cpus
nodes:
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
    used: {openshift.io/fast: "2", cpu: "8"}
limits: {openshift.io/fast: "1", cpu: "1"}
said: ["Stop other pods", "also lack cpu.", "!Increase numVfs"]
remedy: stop-pods
---
name: vfs-and-gpus
nodes:
  - offers: {openshift.io/fast: "2", nvidia.com/gpu: "8"}
    vfs: [2, 8]
    used: {openshift.io/fast: "2", nvidia.com/gpu: "8"}
limits: {openshift.io/fast: "1", nvidia.com/gpu: "8"}
said: ["also lack nvidia.com/gpu.", "!claims"]
remedy: stop-pods
---
name: vfs-and-room
nodes:
  - offers: {openshift.io/fast: "2", pods: "1"}
    vfs: [2, 8]
    used: {openshift.io/fast: "2"}
limits: {openshift.io/fast: "1"}
said: ["also lack room for pods."]
remedy: stop-pods
---
name: vfs-and-ports
nodes:
  - offers: {}
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
    used: {openshift.io/fast: "2"}
limits: {openshift.io/fast: "1"}
wants_port: true
said: ["also lack free ports."]
remedy: stop-pods
---
name: cpus
nodes:
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
    used: {cpu: "8"}
limits: {openshift.io/fast: "1", cpu: "1"}
said: ["nodes lack cpu.", "!numVfs"]
remedy: stop-pods
---
name: gpus
nodes:
  - offers: {openshift.io/fast: "2", nvidia.com/gpu: "8"}
    vfs: [2, 8]
    used: {nvidia.com/gpu: "8"}
limits: {openshift.io/fast: "1", nvidia.com/gpu: "8"}
said: ["More VFs would not help"]
remedy: stop-pods
---
name: gpus-beside-lost-vfs
nodes:
  - offers: {openshift.io/fast: "2", nvidia.com/gpu: "8"}
    vfs: [2, 8]
    used: {openshift.io/fast: "1", nvidia.com/gpu: "8"}
  - offers: {openshift.io/fast: "0", nvidia.com/gpu: "8"}
    vfs: [2, 8]
limits: {openshift.io/fast: "1", nvidia.com/gpu: "8"}
said: ["n1 should offer 2", "explain node/n1", "!Stop other pods"]
remedy: {offer-vfs: 2}
---
name: lost-vfs-on-a-busy-node
nodes:
  - offers: {openshift.io/fast: "0", nvidia.com/gpu: "8"}
    vfs: [2, 8]
    used: {nvidia.com/gpu: "8"}
  - offers: {openshift.io/fast: "2", nvidia.com/gpu: "8"}
    vfs: [2, 8]
    used: {nvidia.com/gpu: "8"}
limits: {openshift.io/fast: "1", nvidia.com/gpu: "8"}
said: ["Stop other pods", "n0 should offer 2"]
remedy: stop-pods
---
name: all-vfs-lost
nodes:
  - offers: {}
  - offers: {openshift.io/fast: "0"}
    vfs: [2, 8]
limits: {openshift.io/fast: "1"}
said: ["n1 should offer 2", "!n0"]
remedy: {offer-vfs: 2}
---
name: vfs-never-offered
nodes:
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
    used: {openshift.io/fast: "2"}
  - offers: {}
    vfs: [2, 8]
limits: {openshift.io/fast: "1"}
said: ["n1 should offer 2", "!Increase numVfs"]
remedy: {offer-vfs: 2}
---
name: some-vfs-lost
nodes:
  - offers: {openshift.io/fast: "2"}
    vfs: [4, 8]
    used: {openshift.io/fast: "2"}
limits: {openshift.io/fast: "1"}
said: ["n0 should offer 4", "!Increase numVfs"]
remedy: {offer-vfs: 4}
---
name: taint
nodes:
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
    spec: {taints: [{key: example.com/ran, value: "yes", effect: NoSchedule}]}
limits: {openshift.io/fast: "1"}
said: ["let it tolerate example.com/ran"]
remedy: tolerate
---
name: cordon
nodes:
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
    spec: {unschedulable: true}
limits: {openshift.io/fast: "1"}
said: ["uncordon it"]
remedy: uncordon
---
name: volume
nodes:
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
    used: {openshift.io/fast: "2"}
limits: {openshift.io/fast: "1"}
spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}
said: ["unbound", "!Increase numVfs"]
remedy: none
---
name: gate
nodes:
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
    used: {openshift.io/fast: "2"}
limits: {openshift.io/fast: "1"}
spec: {schedulingGates: [{name: example.com/queue}]}
said: ["scheduling gates", "!Increase numVfs"]
remedy: none
---
name: cpus-beside-a-missing-vf
nodes:
  - offers: {openshift.io/fast: "3"}
    vfs: [4, 8]
    used: {cpu: "8"}
limits: {openshift.io/fast: "1", cpu: "1"}
said: ["nodes lack cpu.", "n0 should offer 4", "!no other pod has to stop"]
remedy: stop-pods
---
name: anti-affinity-beside-a-small-node
nodes:
  - offers: {cpu: "1"}
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
    used: {cpu: "1"}
limits: {openshift.io/fast: "1", cpu: "2"}
spec:
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: sriov, labelSelector: {}}]
said: ["anti-affinity", "!nodes lack cpu"]
remedy: stop-pods
---
name: full-disk
nodes:
  - offers: {openshift.io/fast: "2"}
    vfs: [2, 8]
    spec: {taints: [{key: node.kubernetes.io/disk-pressure, effect: NoSchedule}]}
limits: {openshift.io/fast: "1"}
said: ["Repair n0", "!let it tolerate"]
remedy: repair
