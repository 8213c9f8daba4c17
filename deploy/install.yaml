# Generated from deploy/chart by `make generate`. Do not edit.
# Apply namespace-and-crds.yaml first. No image of the operator is published, so build one, and
# replace its name in this file. docs/install/helm.md has the commands.
# Do not let targetNamespace, namespace or namePrefix of Flux or Kustomize change this file. Its admission
# policies contain the names as text, and would protect nothing. For another namespace, use the chart.
---
# Source: sriov-operator/templates/operator/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "sriov-network-operator"
  namespace: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: sriov-operator
  policyTypes:
    - Ingress
  # No rule for the probes: a NetworkPolicy never blocks the node on which the pod runs, and the kubelet probes from there.
  # The ports are numbers, because OVN-Kubernetes does not support names.
  ingress:
    - ports:
        - port: 6443
          protocol: TCP
    - ports:
        - port: 8080
          protocol: TCP
      from:
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              app.kubernetes.io/name: prometheus
---
# Source: sriov-operator/templates/operator/poddisruptionbudget.yaml
# A drain evicts one replica at a time. The operator drains nodes itself.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "sriov-network-operator"
  namespace: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
spec:
  maxUnavailable: 1
  # A replica that is not ready does not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: sriov-operator
---
# Source: sriov-operator/templates/config-daemon/serviceaccount.yaml
# The chart creates the account of the config daemon, because the operator must not give rights on nodes.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: sriov-network-config-daemon
  namespace: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
---
# Source: sriov-operator/templates/operator/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "sriov-network-operator"
  namespace: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
---
# Source: sriov-operator/templates/supported-nics.yaml
# The NICs that policies can select: vendor, device id of the physical function, device id of its virtual functions. Each key is only a
# name for people.
apiVersion: v1
kind: ConfigMap
metadata:
  name: supported-nic-ids
  namespace: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
data:
  Intel_i40e_158a: "8086 158a 154c"
  Intel_i40e_158b: "8086 158b 154c"
  Intel_i40e_1572: "8086 1572 154c"
  Intel_ixgbe_1563: "8086 1563 1565"
  Intel_igb_10c9: "8086 10c9 10ca"
  Intel_i40e_1589: "8086 1589 154c"
  Intel_i40e_1581: "8086 1581 154c"
  Intel_i40e_15ff: "8086 15ff 154c"
  Intel_i40e_0d58: "8086 0d58 154c"
  Intel_i40e_1583: "8086 1583 154c"
  Intel_ice_1592: "8086 1592 1889"
  Intel_ice_1593: "8086 1593 1889"
  Intel_ice_159b: "8086 159b 1889"
  Intel_ice_1599: "8086 1599 1889"
  Intel_ice_1591: "8086 1591 1889"
  Intel_ice_188a: "8086 188a 1889"
  Intel_ice_124d: "8086 124d 1889"
  Intel_ice_124c: "8086 124c 1889"
  Intel_ice_579c: "8086 579c 1889"
  Intel_ice_579d: "8086 579d 1889"
  Intel_ice_579e: "8086 579e 1889"
  Intel_ice_12d2: "8086 12d2 1889"
  Intel_ice_12d3: "8086 12d3 1889"
  Intel_ice_1249: "8086 1249 1889"
  Intel_ice_124a: "8086 124a 1889"
  Nvidia_mlx5_1013: "15b3 1013 1014"
  Nvidia_mlx5_1015: "15b3 1015 1016"
  Nvidia_mlx5_1017: "15b3 1017 1018"
  Nvidia_mlx5_1019: "15b3 1019 101a"
  Nvidia_mlx5_101b: "15b3 101b 101c"
  Nvidia_mlx5_101d: "15b3 101d 101e"
  Nvidia_mlx5_101f: "15b3 101f 101e"
  Nvidia_mlx5_1021: "15b3 1021 101e"
  Nvidia_mlx5_1023: "15b3 1023 101e"
  Nvidia_mlx5_1025: "15b3 1025 101e"
  Nvidia_mlx5_a2d6: "15b3 a2d6 101e"
  Nvidia_mlx5_a2dc: "15b3 a2dc 101e"
  Broadcom_bnxt_16d7: "14e4 16d7 16dc"
  Broadcom_bnxt_1750: "14e4 1750 1806"
  Qlogic_qede_1654: "1077 1654 1664"
  Virtio_net_1000: "1af4 1000 1000"
  Virtio_net_1041: "1af4 1041 1041"
  Marvell_octep_b200: "177d b200 b203"
  Marvell_octep_b100: "177d b100 b103"
  Marvell_octep_b600: "177d b600 b603"
  Marvell_octep_b900: "177d b900 b903"
  Marvell_octep_ba00: "177d ba00 ba03"
  Amazon_ena_ec20: "1d0f ec20 ec20"
---
# Source: sriov-operator/templates/components/roles.yaml
# The roles of the webhook servers exist in both serving modes, because a dedicated server still answers calls when the mode changes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: sriov-operator-webhook
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list, watch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
    resourceNames: [sriov-operator-webhook-config]
    verbs: [list, watch]
---
# Source: sriov-operator/templates/components/roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: sriov-operator-injector
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
rules:
  - apiGroups: [k8s.cni.cncf.io]
    resources: [network-attachment-definitions]
    verbs: [list, watch]
  # The injector adds no VF that a claim of the pod requests.
  - apiGroups: [resource.k8s.io]
    resources: [resourceclaims, resourceclaimtemplates, deviceclasses]
    verbs: [get]
  # Multus may be installed later. Its CRD shows when.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [network-attachment-definitions.k8s.cni.cncf.io]
    verbs: [list, watch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [network-resources-injector-config]
    verbs: [list, watch]
---
# Source: sriov-operator/templates/config-daemon/rbac.yaml
# The rights that the config daemon uses, from version 1.5 on.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: sriov-network-config-daemon
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
rules:
  # The provider of its node, and the annotation that requests a drain.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, patch]
---
# Source: sriov-operator/templates/operator/clusterrole.yaml
# The operator's rights in the cluster. Each rule names its use. Writes have the names of the objects where these are known.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
rules:
  # Nodes: policies and pools select them by label. The operator labels a node for the device plugin, and cordons it for a drain.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list, watch, patch]
  # Drains: the operator watches the pods of the node and evicts them. It ignores the pods of a DaemonSet that exists. It deletes
  # pods only if a pool has the annotation sriovnetwork.openshift.io/drain-timeout-action: delete-pods, or if a pod that
  # has stayed on a drained node needs a new VF. With the feature gate resourceUseMetrics, it also watches all pods to
  # count their VFs. It watches them too while a network names a resource that has lost its last policy.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch, delete]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
  - apiGroups: [apps]
    resources: [daemonsets]
    verbs: [get]
  # Pods with claims: drains evict those that have VFs from a DRA driver, and the injector adds no VF that a claim requests.
  - apiGroups: [resource.k8s.io]
    resources: [resourceclaims, resourceclaimtemplates, deviceclasses]
    verbs: [get]
  # The cleanup looks for the classes of DRA pools.
  - apiGroups: [resource.k8s.io]
    resources: [deviceclasses]
    verbs: [list]
  # Networks: they can be in any namespace and target any namespace, so the rights on NetworkAttachmentDefinitions have no names.
  # The injector also reads the NetworkAttachmentDefinitions.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [list, watch]
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworks, sriovibnetworks, ovsnetworks]
    verbs: [get, list, watch, patch]
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworks/status, sriovibnetworks/status, ovsnetworks/status]
    verbs: [patch]
  - apiGroups: [k8s.cni.cncf.io]
    resources: [network-attachment-definitions]
    verbs: [get, list, watch, create, patch, delete]
  # Events are in the namespace of their object.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
  # The CRDs of other products, such as Multus, show when their kinds become available.
  # Those of policies and pools show that their objects were deleted with them.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [list, watch]
  # `sriov-operator status` warns about these objects in other namespaces.
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworknodepolicies, sriovnetworkpoolconfigs, sriovoperatorconfigs]
    verbs: [list]
  # `sriov-operator status` reports the admission policies of the chart that are missing.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
    verbs: [list]
  # The objects of the components.
  - apiGroups:
    - admissionregistration.k8s.io
    resourceNames:
    - network-resources-injector-config
    - sriov-operator-webhook-config
    resources:
    - mutatingwebhookconfigurations
    verbs:
    - get
    - list
    - watch
    - create
    - patch
    - delete
  - apiGroups:
    - admissionregistration.k8s.io
    resourceNames:
    - sriov-operator-webhook-config
    resources:
    - validatingwebhookconfigurations
    verbs:
    - get
    - list
    - watch
    - create
    - patch
    - delete
  - apiGroups:
    - rbac.authorization.k8s.io
    resourceNames:
    - system:auth-delegator
    resources:
    - clusterroles
    verbs:
    - bind
  - apiGroups:
    - rbac.authorization.k8s.io
    resourceNames:
    - network-resources-injector
    - operator-webhook
    - sriov-metrics-kube-rbac-role
    resources:
    - clusterroles
    verbs:
    - get
    - delete
  - apiGroups:
    - rbac.authorization.k8s.io
    resourceNames:
    - sriov-operator-metrics-exporter
    resources:
    - clusterrolebindings
    verbs:
    - get
    - create
    - patch
    - delete
  - apiGroups:
    - rbac.authorization.k8s.io
    resourceNames:
    - network-resources-injector-role-binding
    - operator-webhook-role-binding
    - sriov-metrics-kube-rbac-rolebinding
    - sriov-operator-injector
    - sriov-operator-webhook
    resources:
    - clusterrolebindings
    verbs:
    - get
    - delete
  - apiGroups:
    - rbac.authorization.k8s.io
    resources:
    - clusterrolebindings
    verbs:
    - list
    - watch
  # `sriov-operator status` and the cleanup look for these kinds on every platform. Only OpenShift has them.
  - apiGroups: [machineconfiguration.openshift.io]
    resources: [machineconfigpools, machineconfigs]
    verbs: [get, list]
---
# Source: sriov-operator/templates/reader.yaml
# For the users of `kubectl sriov`: all commands that only read work with this role. The chart binds it to nobody.
# It allows no Secrets, because the key of a webhook lets its reader change the pods of all namespaces.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: sriov-operator-reader
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
rules:
  - apiGroups: [sriovnetwork.openshift.io]
    resources:
      - ovsnetworks
      - sriovibnetworks
      - sriovnetworknodepolicies
      - sriovnetworknodestates
      - sriovnetworkpoolconfigs
      - sriovnetworks
      - sriovoperatorconfigs
    verbs: [get, list, watch]
  - apiGroups: [k8s.cni.cncf.io]
    resources: [network-attachment-definitions]
    verbs: [get, list]
  - apiGroups: [""]
    resources: [configmaps, events, namespaces, nodes, pods, serviceaccounts, services]
    verbs: [get, list]
  # status, explain and support-bundle quote the logs of the operator and its components.
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
  - apiGroups: [apps]
    resources: [daemonsets, deployments, statefulsets]
    verbs: [get, list]
  # status and preflight name a Job that an uninstallation has left, and explain takes a Job.
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, list]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, list]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, list]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
  - apiGroups: [resource.k8s.io]
    resources: [deviceclasses, resourceclaims, resourceclaimtemplates]
    verbs: [get, list]
  - apiGroups: [admissionregistration.k8s.io]
    resources:
      - mutatingwebhookconfigurations
      - validatingadmissionpolicies
      - validatingadmissionpolicybindings
      - validatingwebhookconfigurations
    verbs: [get, list]
  # diff compares the objects of the components.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterrolebindings, clusterroles, rolebindings, roles]
    verbs: [get]
  - apiGroups: [monitoring.coreos.com]
    resources: [prometheusrules, servicemonitors]
    verbs: [get]
  # The kinds of OpenShift. The commands ask for them on each cluster, and the API server checks the permission first.
  - apiGroups: [config.openshift.io]
    resources: [apiservers, infrastructures]
    verbs: [list]
  - apiGroups: [machineconfiguration.openshift.io]
    resources: [machineconfigpools, machineconfigs]
    verbs: [get, list]
---
# Source: sriov-operator/templates/config-daemon/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: sriov-network-config-daemon
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: sriov-network-config-daemon
subjects:
  - kind: ServiceAccount
    name: "sriov-network-config-daemon"
    namespace: "sriov-network-operator"
---
# Source: sriov-operator/templates/operator/clusterrole.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "sriov-network-operator"
subjects:
  - kind: ServiceAccount
    name: "sriov-network-operator"
    namespace: "sriov-network-operator"
---
# Source: sriov-operator/templates/components/roles.yaml
# The roles of the components that the operator deploys. The operator binds them, and has no right to change a role. Their names
# differ from the roles that the upstream operator creates, because Helm does not adopt an existing object.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sriov-operator-device-plugin
  namespace: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
rules:
  # The init container annotates its own pod, and waits until the config daemon removes the annotation.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch, patch]
---
# Source: sriov-operator/templates/components/roles.yaml
# Prometheus finds the operator and the metrics exporter by their Services.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sriov-operator-prometheus
  namespace: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
rules:
  - apiGroups: [""]
    resources: [services, endpoints, pods]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch]
---
# Source: sriov-operator/templates/components/roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sriov-operator-webhook
  namespace: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
rules:
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovoperatorconfigs, sriovnetworknodepolicies, sriovnetworknodestates, sriovnetworkpoolconfigs]
    verbs: [list, watch]
  # Its serving certificate and the list of supported NICs, and no other Secret or ConfigMap.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: ["operator-webhook-cert"]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [supported-nic-ids]
    verbs: [list, watch]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
# Source: sriov-operator/templates/components/roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sriov-operator-injector
  namespace: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
rules:
  # The log level.
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovoperatorconfigs]
    verbs: [list, watch]
  # Its serving certificate and nri-control-switches, and no other Secret or ConfigMap.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: ["network-resources-injector-cert"]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [nri-control-switches]
    verbs: [list, watch]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
# Source: sriov-operator/templates/config-daemon/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sriov-network-config-daemon
  namespace: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
rules:
  # The daemon restarts the device plugin of its node, and removes the annotation that keeps it waiting.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, delete, patch]
  # The daemon reads the spec of its node state, and writes the status and the annotation that requests a drain.
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworknodestates]
    verbs: [get, list, watch, patch]
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworknodestates/status]
    verbs: [patch, update]
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovoperatorconfigs]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [supported-nic-ids]
    verbs: [get]
  # The config daemon 1.7 uses the second group, and earlier ones use the first.
  - apiGroups: ["", events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
# Source: sriov-operator/templates/operator/role.yaml
# The operator's rights in its namespace. Each rule names its use. Writes have the names of the objects where these are known.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "sriov-network-operator"
  namespace: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
rules:
  # The config: its finalizer (patch), its status, and owner references that block its deletion, which some clusters allow only
  # to those who may set its finalizers.
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovoperatorconfigs]
    verbs: [get, list, watch, patch]
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovoperatorconfigs/status]
    verbs: [patch]
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovoperatorconfigs/finalizers]
    verbs: [update]
  # Admission and the node states depend on the policies. A node state has the name of its node, and records its drain.
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworknodepolicies]
    verbs: [get, list, watch]
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworknodestates]
    verbs: [get, list, watch, create, patch, delete]
  # Pools limit drains, and set the RDMA mode and hardware offload, which needs a finalizer (patch).
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworkpoolconfigs]
    verbs: [get, list, watch, patch]
  # The conditions and the counts of nodes.
  - apiGroups: [sriovnetwork.openshift.io]
    resources: [sriovnetworknodepolicies/status, sriovnetworknodestates/status, sriovnetworkpoolconfigs/status]
    verbs: [patch]
  # A device plugin reads its configuration only at start, so the operator deletes its pod after a change. While a drain is
  # held, the operator removes the annotation for which a new pod of the device plugin waits (patch). It deletes the pod of a
  # config daemon that does not end its drain.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, patch, delete]
  # The Events of a pod or a DaemonSet say why pods do not start, for the condition Ready.
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
  # The ConfigMaps with settings.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [supported-nic-ids, nri-control-switches, device-plugin-config]
    verbs: [list, watch]
  # The further ConfigMaps of the device plugin, which only large clusters have.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames:
      - device-plugin-config-1
      - device-plugin-config-2
      - device-plugin-config-3
      - device-plugin-config-4
      - device-plugin-config-5
      - device-plugin-config-6
      - device-plugin-config-7
      - device-plugin-config-8
      - device-plugin-config-9
      - device-plugin-config-10
      - device-plugin-config-11
      - device-plugin-config-12
      - device-plugin-config-13
      - device-plugin-config-14
      - device-plugin-config-15
    verbs: [get, list, watch, patch, delete]
  # The trials of the canaries.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [sriov-operator-trials]
    verbs: [get, list, watch, patch]
  # `sriov-operator status` in a pod of the operator.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [list]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [list]
  # The objects of the components.
  - apiGroups:
    - ""
    resourceNames:
    - network-resources-injector-service
    - operator-webhook-service
    - sriov-network-metrics-exporter-service
    resources:
    - services
    verbs:
    - get
    - create
    - patch
    - delete
  - apiGroups:
    - ""
    resources:
    - services
    verbs:
    - list
    - watch
  - apiGroups:
    - ""
    resourceNames:
    - metrics-exporter-sa
    - sriov-device-plugin
    resources:
    - serviceaccounts
    verbs:
    - get
    - create
    - patch
    - delete
  - apiGroups:
    - ""
    resourceNames:
    - network-resources-injector-sa
    - operator-webhook-sa
    resources:
    - serviceaccounts
    verbs:
    - get
    - delete
  - apiGroups:
    - ""
    resources:
    - serviceaccounts
    verbs:
    - list
    - watch
  - apiGroups:
    - apps
    resourceNames:
    - sriov-device-plugin
    - sriov-network-config-daemon
    - sriov-network-metrics-exporter
    resources:
    - daemonsets
    verbs:
    - get
    - create
    - patch
    - delete
  - apiGroups:
    - apps
    resourceNames:
    - network-resources-injector
    - operator-webhook
    resources:
    - daemonsets
    verbs:
    - get
    - delete
  - apiGroups:
    - apps
    resources:
    - daemonsets
    verbs:
    - list
    - watch
  - apiGroups:
    - monitoring.coreos.com
    resourceNames:
    - sriov-vf-rules
    resources:
    - prometheusrules
    verbs:
    - get
    - create
    - patch
    - delete
  - apiGroups:
    - monitoring.coreos.com
    resources:
    - prometheusrules
    verbs:
    - list
    - watch
  - apiGroups:
    - monitoring.coreos.com
    resourceNames:
    - sriov-network-metrics-exporter
    resources:
    - servicemonitors
    verbs:
    - get
    - create
    - patch
    - delete
  - apiGroups:
    - monitoring.coreos.com
    resources:
    - servicemonitors
    verbs:
    - list
    - watch
  - apiGroups:
    - networking.k8s.io
    resourceNames:
    - network-resources-injector-allow-traffic-api-server
    - operator-webhook-allow-traffic-api-server
    resources:
    - networkpolicies
    verbs:
    - get
    - delete
  - apiGroups:
    - networking.k8s.io
    resources:
    - networkpolicies
    verbs:
    - list
    - watch
  - apiGroups:
    - rbac.authorization.k8s.io
    resourceNames:
    - sriov-operator-device-plugin
    - sriov-operator-metrics-exporter
    - sriov-operator-prometheus
    resources:
    - roles
    verbs:
    - bind
  - apiGroups:
    - rbac.authorization.k8s.io
    resourceNames:
    - metrics-exporter-role
    - network-resources-injector
    - operator-webhook
    - prometheus-k8s
    - sriov-device-plugin-pod-access
    - sriov-plugin
    resources:
    - roles
    verbs:
    - get
    - delete
  - apiGroups:
    - rbac.authorization.k8s.io
    resourceNames:
    - sriov-operator-device-plugin
    - sriov-operator-metrics-exporter
    - sriov-operator-prometheus
    resources:
    - rolebindings
    verbs:
    - get
    - create
    - patch
    - delete
  - apiGroups:
    - rbac.authorization.k8s.io
    resourceNames:
    - metrics-exporter-rb
    - network-resources-injector
    - operator-webhook
    - prometheus-k8s
    - sriov-device-plugin
    - sriov-device-plugin-pod-access
    - sriov-operator-injector
    - sriov-operator-webhook
    resources:
    - rolebindings
    verbs:
    - get
    - delete
  - apiGroups:
    - rbac.authorization.k8s.io
    resources:
    - rolebindings
    verbs:
    - list
    - watch
  # The operator creates its ConfigMaps, the Lease and, in self-signed mode, the Secrets with POST, which cannot have names.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [nri-control-switches, device-plugin-config]
    verbs: [get, patch, delete]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  # The serving certificates and the operator's own CA. In the other certificate modes, the operator releases its Secrets (patch)
  # or deletes them.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [sriov-operator-ca, "operator-webhook-cert", "network-resources-injector-cert", "metrics-exporter-cert"]
    verbs: [get, list, watch, patch, delete]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [sriov-operator]
    verbs: [get, list, watch, update, delete]
---
# Source: sriov-operator/templates/config-daemon/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: sriov-network-config-daemon
  namespace: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: sriov-network-config-daemon
subjects:
  - kind: ServiceAccount
    name: "sriov-network-config-daemon"
    namespace: "sriov-network-operator"
---
# Source: sriov-operator/templates/operator/role.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "sriov-network-operator"
  namespace: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "sriov-network-operator"
subjects:
  - kind: ServiceAccount
    name: "sriov-network-operator"
    namespace: "sriov-network-operator"
---
# Source: sriov-operator/templates/operator/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "sriov-network-operator"
  namespace: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
  annotations:
    sriovnetwork.openshift.io/release-has-config: "false"
spec:
  replicas: 2
  # An old ReplicaSet keeps its finished pods, and their nodes can still request tokens of the operator.
  revisionHistoryLimit: 0
  # The selector is that of the upstream chart, because a selector cannot change when a release of that chart is upgraded.
  selector:
    matchLabels:
      name: sriov-network-operator
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    metadata:
      labels:
        name: sriov-network-operator
        # The Services of the webhooks select this label.
        app.kubernetes.io/name: sriov-operator
        app.kubernetes.io/instance: "sriov-network-operator"
      annotations:
        kubectl.kubernetes.io/default-container: operator
        openshift.io/required-scc: restricted-v2
    spec:
      serviceAccountName: "sriov-network-operator"
      priorityClassName: "system-node-critical"
      securityContext:
        # The image sets the user, and OpenShift replaces it by one from the range of the namespace.
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      tolerations:
      - effect: NoSchedule
        key: node-role.kubernetes.io/master
        operator: Exists
      - effect: NoSchedule
        key: node-role.kubernetes.io/control-plane
        operator: Exists
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - preference:
              matchExpressions:
              - key: node-role.kubernetes.io/control-plane
                operator: In
                values:
                - ""
            weight: 1
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: sriov-operator
              topologyKey: kubernetes.io/hostname
            weight: 100
      # A pod that stops still gets calls for five seconds, and then answers the calls that it has.
      terminationGracePeriodSeconds: 30
      containers:
        - name: operator
          image: "sriov-operator:0.11.0"
          imagePullPolicy: IfNotPresent
          args: [run]
          env:
            - name: "ADMISSION_CONTROLLERS_CERTIFICATES_INJECTOR_SECRET_NAME"
              value: "network-resources-injector-cert"
            - name: "ADMISSION_CONTROLLERS_CERTIFICATES_OPERATOR_SECRET_NAME"
              value: "operator-webhook-cert"
            - name: "ADMISSION_SERVING"
              value: "in-process"
            - name: "CLUSTER_TYPE"
              value: "kubernetes"
            - name: "HEALTH_PROBE_BIND_ADDRESS"
              value: ":8081"
            - name: "INJECTOR_WEBHOOK_NETWORK_POLICY_PORT"
              value: "6443"
            - name: "METRICS_BIND_ADDRESS"
              value: ":8080"
            - name: "METRICS_EXPORTER_IMAGE"
              value: "ghcr.io/k8snetworkplumbingwg/sriov-network-metrics-exporter:v1.2.0"
            - name: "METRICS_EXPORTER_KUBE_RBAC_PROXY_IMAGE"
              value: "quay.io/brancz/kube-rbac-proxy:v0.23.0"
            - name: "METRICS_EXPORTER_PORT"
              value: "9110"
            - name: "METRICS_EXPORTER_PROMETHEUS_OPERATOR_ENABLED"
              value: "false"
            - name: "METRICS_EXPORTER_SECRET_NAME"
              value: "metrics-exporter-cert"
            - name: "NAMESPACE"
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: "OPERATOR_WEBHOOK_NETWORK_POLICY_PORT"
              value: "6443"
            - name: "OVS_CNI_IMAGE"
              value: "ghcr.io/k8snetworkplumbingwg/ovs-cni-plugin:v0.39.0@sha256:435f374b434b3bc70a5cfaba0011fdcf5f433d96b98b06d29306cbd8db3a8c21"
            - name: "POD_NAME"
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: "RDMA_CNI_IMAGE"
              value: "ghcr.io/k8snetworkplumbingwg/rdma-cni:v1.6.0"
            - name: "RELEASEVERSION"
              value: "0.11.0"
            - name: "RESOURCE_PREFIX"
              value: "openshift.io"
            - name: "SRIOV_CNI_BIN_PATH"
              value: "/opt/cni/bin"
            - name: "SRIOV_CNI_IMAGE"
              value: "ghcr.io/k8snetworkplumbingwg/sriov-cni:v2.10.0@sha256:0f225c399f080445c70ff6ca5c8439c607f515688a24c7a65b733cf758e76376"
            - name: "SRIOV_DEVICE_PLUGIN_IMAGE"
              value: "ghcr.io/k8snetworkplumbingwg/sriov-network-device-plugin:v3.11.0@sha256:7c5901727d4500f103f038c178b41dc6450afa6f324306c1973495c9a7c4f5a5"
            - name: "SRIOV_INFINIBAND_CNI_IMAGE"
              value: "ghcr.io/k8snetworkplumbingwg/ib-sriov-cni:v1.3.0"
            - name: "SRIOV_NETWORK_CONFIG_DAEMON_IMAGE"
              value: "ghcr.io/k8snetworkplumbingwg/sriov-network-operator-config-daemon:v1.7.0"
            - name: "STALE_NODE_STATE_CLEANUP_DELAY_MINUTES"
              value: "30"
            - name: "USE_EXTERNAL_DRAINER"
              value: "false"
            - name: "WEBHOOK_BIND_ADDRESS"
              value: ":6443"
          ports:
            - name: webhook
              containerPort: 6443
            - name: probes
              containerPort: 8081
            - name: metrics
              containerPort: 8080
          startupProbe:
            httpGet:
              path: /healthz
              port: probes
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet:
              path: /healthz
              port: probes
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: probes
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          resources:
            requests:
              cpu: 100m
              memory: 100Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: metrics-token
              mountPath: /var/run/secrets/sriov-operator/metrics
              readOnly: true
      volumes:
        # Without this Secret, the metrics name no object.
        - name: metrics-token
          secret:
            secretName: sriov-operator-metrics-token
            optional: true
---
# Source: sriov-operator/templates/operator/flowcontrol.yaml
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
spec:
  # The schema for all ServiceAccounts has 9000, and a lower number wins.
  matchingPrecedence: 1000
  priorityLevelConfiguration:
    name: "sriov-network-operator"
  distinguisherMethod:
    type: ByUser
  rules:
    # The accounts of the config daemon and the device plugin are missing, because every node has their tokens.
    - subjects:
        - kind: ServiceAccount
          serviceAccount:
            namespace: "sriov-network-operator"
            name: "sriov-network-operator"
        - kind: ServiceAccount
          serviceAccount:
            namespace: "sriov-network-operator"
            name: "sriov-network-operator-cleanup"
      resourceRules:
        - apiGroups: ["*"]
          resources: ["*"]
          verbs: ["*"]
          namespaces: ["*"]
          clusterScope: true
      nonResourceRules:
        - nonResourceURLs: ["*"]
          verbs: ["*"]
---
# Source: sriov-operator/templates/operator/flowcontrol.yaml
# Slow lists can fill the operator's own level. The Lease must not wait for them.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: sriov-network-operator-lease
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
spec:
  matchingPrecedence: 990
  priorityLevelConfiguration:
    name: leader-election
  distinguisherMethod:
    type: ByUser
  rules:
    - subjects:
        - kind: ServiceAccount
          serviceAccount:
            namespace: "sriov-network-operator"
            name: "sriov-network-operator"
      resourceRules:
        - apiGroups: [coordination.k8s.io]
          resources: [leases]
          verbs: [get, create, update]
          namespaces: ["sriov-network-operator"]
---
# Source: sriov-operator/templates/operator/flowcontrol.yaml
# By default, all ServiceAccounts outside of kube-system share one priority level of the API server, and every pod can fill it.
# With its own level, the operator can still watch and write.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata:
  name: "sriov-network-operator"
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
spec:
  type: Limited
  limited:
    nominalConcurrencyShares: 20
    # Other levels can borrow half of the shares while the operator does not use them.
    lendablePercent: 50
    limitResponse:
      type: Queue
      queuing:
        queues: 64
        handSize: 6
        queueLengthLimit: 50
---
# Source: sriov-operator/templates/config-daemon/admissionpolicy.yaml
# The tokens of the config daemon and of the device plugin are on every node. With this policy, an attacker on one node cannot
# use them to change other nodes, to run another image in a pod of the operator's namespace, or to replace the operator's pods.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: config-daemon.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
    sriovnetwork.openshift.io/keep: "true"
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  failurePolicy: Fail
  matchConstraints:
    # Nodes have no namespace, so the selector does not apply to them.
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: "sriov-network-operator"
    resourceRules:
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: [UPDATE]
        resources: [nodes]
        scope: "*"
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: [UPDATE, DELETE]
        resources: [pods]
        scope: "*"
      - apiGroups: [sriovnetwork.openshift.io]
        apiVersions: ["*"]
        operations: [UPDATE]
        resources: [sriovnetworknodestates, sriovnetworknodestates/status]
        scope: "*"
  matchConditions:
    - name: is-node-component
      expression: >-
        request.userInfo.username in ['system:serviceaccount:sriov-network-operator:sriov-network-config-daemon',
        'system:serviceaccount:sriov-network-operator:sriov-device-plugin']
  variables:
    # The API server adds the node to the token of a pod. A token without a pod has none, and can change nothing. On OpenShift,
    # each kubelet can read such a token from the pull secret of the ServiceAccount.
    - name: ownNode
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'][?0].orValue('')
    - name: changedNode
      expression: "request.resource.resource == 'pods' ? oldObject.spec.?nodeName.orValue('') : request.name"
    - name: ownAnnotations
      expression: >-
        ['sriovnetwork.openshift.io/desired-state', 'sriovnetwork.openshift.io/device-plugin-wait-config',
        'sriovnetwork.openshift.io/state', 'sriovnetwork.openshift.io/use-external-drainer']
    - name: annotations
      expression: object.metadata.?annotations.orValue({})
    - name: oldAnnotations
      expression: oldObject.metadata.?annotations.orValue({})
  validations:
    - expression: variables.ownNode != ''
      message: this ServiceAccount can change objects only with the token of a pod
      reason: Forbidden
    - expression: variables.changedNode == variables.ownNode
      messageExpression: "'a pod of node ' + variables.ownNode + ' can only change this node, its node state and its pods'"
      reason: Forbidden
    # Labels and owners decide which pods a node and a ReplicaSet get. The operator trusts its own annotations: it would uncordon a
    # node, or let the other nodes of a pool change. The number of annotations is limited, because thousands take seconds to compare.
    - expression: >-
        request.operation == 'DELETE' ||
        (object.?spec == oldObject.?spec &&
        object.metadata.?generateName == oldObject.metadata.?generateName &&
        object.metadata.?labels == oldObject.metadata.?labels &&
        object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences &&
        object.metadata.?finalizers == oldObject.metadata.?finalizers &&
        size(variables.annotations) + size(variables.oldAnnotations) <= 2000 &&
        variables.annotations.all(key, key in variables.ownAnnotations ||
        variables.oldAnnotations[?key] == optional.of(variables.annotations[key])) &&
        variables.oldAnnotations.all(key, key in variables.ownAnnotations || key in variables.annotations))
      message: the config daemon and the device plugin can only change their own annotations, and the status of a node state
      reason: Forbidden
---
# Source: sriov-operator/templates/config-daemon/admissionpolicy.yaml
# The config daemon copies the ids of the supported NICs into udev rules of its node, without a check. Other text could run as root there.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: supported-nics.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: "sriov-network-operator"
    resourceRules:
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [configmaps]
        resourceNames: [supported-nic-ids]
        scope: "*"
  variables:
    # An entry that is older than this policy does not block other changes.
    - name: invalidKeys
      expression: >-
        object.?data.orValue({}).filter(key,
        !object.data[key].matches('^[0-9a-fA-F]{4} [0-9a-fA-F]{4} [0-9a-fA-F]{4}$') &&
        (oldObject == null || oldObject.?data[?key] != optional.of(object.data[key])))
  validations:
    - expression: size(variables.invalidKeys) == 0
      messageExpression: >-
        'data[' + variables.invalidKeys[0] + ']: must be the PCI ids of the vendor, the PF and the VF, such as "8086 158b 154c"'
      reason: Forbidden
---
# Source: sriov-operator/templates/networks/admissionpolicy.yaml
# A network becomes a NetworkAttachmentDefinition, whose CNI configuration runs as root on the nodes. The operator writes it
# with its own rights, so this policy asks for the rights of the user. It only looks at changes that reach that object:
# finalizers, deletions, and labels and annotations that the object does not get need no more rights than before.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: networks.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
    sriovnetwork.openshift.io/keep: "true"
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [sriovnetwork.openshift.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [sriovnetworks, sriovibnetworks, ovsnetworks]
        scope: "*"
  variables:
    - name: specChanged
      expression: >-
        request.operation != 'UPDATE' || has(object.spec) != has(oldObject.spec) ||
        (has(object.spec) && object.spec != oldObject.spec)
    # Labels and annotations with these domains or keys do not reach the NetworkAttachmentDefinition.
    - name: excludedDomains
      expression: >-
        ['applyset.kubernetes.io', 'argoproj.io', 'cli-utils.sigs.k8s.io', 'cni.cncf.io', 'config.k8s.io', 'config.kubernetes.io',
        'fleet.cattle.io', 'fluxcd.io', 'helm.sh', 'k14s.io', 'kubectl.kubernetes.io', 'multus-cni.io', 'objectset.rio.cattle.io',
        'operators.coreos.com', 'ovn.org', 'sriovnetwork.openshift.io']
    - name: excludedKeys
      expression: "['app.kubernetes.io/instance', 'app.kubernetes.io/managed-by']"
    - name: labels
      expression: object.metadata.?labels.orValue({})
    - name: oldLabels
      expression: oldObject.metadata.?labels.orValue({})
    - name: annotations
      expression: object.metadata.?annotations.orValue({})
    - name: oldAnnotations
      expression: oldObject.metadata.?annotations.orValue({})
    - name: changedKeys
      expression: >-
        variables.labels.filter(key, variables.oldLabels[?key] != optional.of(variables.labels[key])) +
        variables.oldLabels.filter(key, !(key in variables.labels)) +
        variables.annotations.filter(key, variables.oldAnnotations[?key] != optional.of(variables.annotations[key])) +
        variables.oldAnnotations.filter(key, !(key in variables.annotations))
    # The time for changedKeys grows with the square of this number. With many keys, each change counts.
    - name: keyCount
      expression: size(variables.labels) + size(variables.oldLabels) + size(variables.annotations) + size(variables.oldAnnotations)
    - name: nadChanged
      expression: >-
        variables.specChanged || (variables.labels != variables.oldLabels || variables.annotations != variables.oldAnnotations) &&
        (variables.keyCount > 1000 || variables.changedKeys.exists(key, !(key in variables.excludedKeys) &&
        !variables.excludedDomains.exists(domain, key.startsWith(domain + '/') || key.contains('.' + domain + '/'))))
    - name: networkNamespace
      expression: object.?spec.?networkNamespace.orValue('')
    - name: targetNamespace
      expression: "variables.networkNamespace == '' ? request.namespace : variables.networkNamespace"
    # The namespace in which the operator looks for a NetworkAttachmentDefinition that an older operator has left behind.
    - name: lastNamespace
      expression: object.metadata.?annotations[?'operator.sriovnetwork.openshift.io/last-network-namespace'].orValue('')
    - name: lastNamespaceChanged
      expression: >-
        request.operation != 'UPDATE' || variables.lastNamespace !=
        oldObject.metadata.?annotations[?'operator.sriovnetwork.openshift.io/last-network-namespace'].orValue('')
  validations:
    - expression: >-
        !variables.nadChanged ||
        authorizer.group('k8s.cni.cncf.io').resource('network-attachment-definitions')
        .namespace(variables.targetNamespace).check('create').allowed()
      messageExpression: >-
        'to create or change this network, you need the permission to create network-attachment-definitions.k8s.cni.cncf.io in namespace '
        + variables.targetNamespace
      reason: Forbidden
    # Outside the operator's namespace, a network with networkNamespace is invalid. It becomes a network for its own namespace if an
    # administrator removes the field.
    - expression: >-
        !variables.nadChanged || request.namespace == 'sriov-network-operator' || request.namespace == variables.targetNamespace ||
        authorizer.group('k8s.cni.cncf.io').resource('network-attachment-definitions')
        .namespace(request.namespace).check('create').allowed()
      messageExpression: >-
        'to create or change this network, you need the permission to create network-attachment-definitions.k8s.cni.cncf.io in namespace '
        + request.namespace
      reason: Forbidden
    # Only networks of the operator's namespace reach into other namespaces.
    - expression: >-
        request.namespace != 'sriov-network-operator' || variables.lastNamespace == '' || !variables.lastNamespaceChanged ||
        authorizer.group('k8s.cni.cncf.io').resource('network-attachment-definitions')
        .namespace(variables.lastNamespace).check('delete').allowed()
      messageExpression: >-
        'to set the annotation operator.sriovnetwork.openshift.io/last-network-namespace, you need the permission to delete network-attachment-definitions.k8s.cni.cncf.io in namespace '
        + variables.lastNamespace
      reason: Forbidden
---
# Source: sriov-operator/templates/operator/admissionpolicy.yaml
# Webhooks see and change the objects that they are called for. With this policy, the token of the operator cannot register a
# webhook for other resources, such as Secrets, or one outside of the operator's namespace.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: webhooks.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [admissionregistration.k8s.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
        scope: "*"
  matchConditions:
    - name: is-operator
      expression: "request.userInfo.username in ['system:serviceaccount:sriov-network-operator:sriov-network-operator', 'system:serviceaccount:sriov-network-operator:sriov-network-operator-cleanup']"
  variables:
    # The operator repairs a changed configuration in two steps. The first one does not change the webhooks yet.
    - name: isUnchanged
      expression: oldObject != null && object.?webhooks == oldObject.?webhooks
  validations:
    - expression: >-
        variables.isUnchanged || object.?webhooks.orValue([]).all(webhook,
        webhook.clientConfig.?service.?namespace.orValue('') == 'sriov-network-operator')
      message: the operator can only register webhooks of its own namespace
      reason: Forbidden
    - expression: >-
        variables.isUnchanged || object.?webhooks.orValue([]).all(webhook, webhook.?rules.orValue([]).all(rule,
        rule.resources == ['pods'] || rule.apiGroups == ['sriovnetwork.openshift.io']))
      message: the operator can only register webhooks for pods and for SR-IOV resources
      reason: Forbidden
    # A webhook can give a pod any ServiceAccount of its namespace, and some of those in kube-system can change roles.
    - expression: >-
        variables.isUnchanged || object.?webhooks.orValue([]).all(webhook,
        webhook.?rules.orValue([]).all(rule, rule.resources != ['pods']) ||
        (webhook.rules.all(rule, rule.operations == ['CREATE']) &&
        webhook.?namespaceSelector.?matchExpressions.orValue([]).exists(requirement,
        requirement.key == 'kubernetes.io/metadata.name' && requirement.operator == 'NotIn' &&
        'kube-system' in requirement.?values.orValue([]))))
      message: the operator can only register webhooks for new pods outside of kube-system
      reason: Forbidden
---
# Source: sriov-operator/templates/operator/admissionpolicy.yaml
# RBAC lets everybody bind a role whose rights they have. Without this policy, the token of the operator could give its own role to
# another account, to which the policy above does not apply.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: bindings.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      # The role of an existing binding cannot change.
      - apiGroups: [rbac.authorization.k8s.io]
        apiVersions: ["*"]
        operations: [CREATE]
        resources: [clusterrolebindings, rolebindings]
        scope: "*"
  matchConditions:
    - name: is-operator
      expression: "request.userInfo.username in ['system:serviceaccount:sriov-network-operator:sriov-network-operator', 'system:serviceaccount:sriov-network-operator:sriov-network-operator-cleanup']"
  validations:
    - expression: >-
        object.roleRef.name in ["sriov-operator-device-plugin","sriov-operator-injector","sriov-operator-metrics-exporter","sriov-operator-prometheus","sriov-operator-webhook","system:auth-delegator"]
      message: the operator can only bind the roles of its components
      reason: Forbidden
---
# Source: sriov-operator/templates/operator/admissionpolicy.yaml
# A compromised node can create mirror pods with any labels and addresses. This policy denies them in the namespace of the operator.
# Such a pod could receive the calls of the webhooks, or answer `kubectl exec`. The operator and its commands would read it.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mirror-pods.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
    sriovnetwork.openshift.io/keep: "true"
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: "sriov-network-operator"
    resourceRules:
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: [CREATE]
        resources: [pods]
        scope: "*"
  matchConditions:
    - name: is-node
      expression: "'system:nodes' in request.userInfo.groups"
  validations:
    # The control plane has static pods in kube-system.
    - expression: request.namespace == 'kube-system'
      message: a node cannot create mirror pods in the namespace of the operator
      reason: Forbidden
---
# Source: sriov-operator/templates/operator/admissionpolicy.yaml
# A node writes the status of its pods, and can change their metadata with it. A compromised node could make a replica too large to
# delete, and so keep the token of the operator. The operator and its commands also read these pods.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pod-status.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
    sriovnetwork.openshift.io/keep: "true"
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: "sriov-network-operator"
    resourceRules:
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: [UPDATE]
        resources: [pods, pods/status]
        scope: "*"
  matchConditions:
    # The config daemon and the device plugin can write the managedFields of the pods of their node.
    - name: is-node
      expression: >-
        'system:nodes' in request.userInfo.groups ||
        request.userInfo.username in ['system:serviceaccount:sriov-network-operator:sriov-network-config-daemon', 'system:serviceaccount:sriov-network-operator:sriov-device-plugin']
  variables:
    # The creator of a pod can give it a large spec and large annotations, so they do not count. The managedFields count, because
    # a node can forge them. They reach the limit if a pod has more than about a thousand environment variables.
    - name: unchangedAnnotations
      expression: >-
        object.metadata.?annotations == oldObject.metadata.?annotations ? object.metadata.?annotations.orValue({}) : {}
    - name: characters
      expression: >-
        size('%s'.format([dyn(object)])) - size('%s'.format([dyn(object.spec)])) - size('%s'.format([variables.unchangedAnnotations]))
  validations:
    # The policy of the config daemon protects the finalizers from the two ServiceAccounts.
    - expression: "!('system:nodes' in request.userInfo.groups) || object.metadata.?finalizers == oldObject.metadata.?finalizers"
      message: a node cannot change the finalizers of pods in the namespace of the operator
      reason: Forbidden
    - expression: variables.characters <= 100000
      message: in the namespace of the operator, the status and the metadata of a pod can have at most 100000 characters
      reason: Forbidden
    # The API server stores invalid bytes, but shows each as U+FFFD. So many different keys would count as one.
    - expression: "!'%s'.format([dyn(object.metadata.?managedFields.orValue([]))]).contains('\\uFFFD')"
      message: in the namespace of the operator, the managedFields of a pod must be valid UTF-8
      reason: Forbidden
---
# Source: sriov-operator/templates/operator/admissionpolicy.yaml
# A server-side apply can create an object with a deletion time. With some times, the API server then fails to list or watch the kind
# in all namespaces, and nobody can delete the object.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: new-objects.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
    sriovnetwork.openshift.io/keep: "true"
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [sriovnetwork.openshift.io]
        apiVersions: ["*"]
        operations: [CREATE]
        resources: ["*"]
        scope: "*"
      - apiGroups: [k8s.cni.cncf.io]
        apiVersions: ["*"]
        operations: [CREATE]
        resources: [network-attachment-definitions]
        scope: "*"
  validations:
    # Some generated manifests contain the field with the value null.
    - expression: "!has(object.metadata.deletionTimestamp) || object.metadata.deletionTimestamp == null"
      message: a new object cannot have metadata.deletionTimestamp
      reason: Forbidden
---
# Source: sriov-operator/templates/operator/admissionpolicy.yaml
# kube-proxy sends the connections for an external address of a Service to the pods of this Service
# (CVE-2020-8554), also if it is the address of a replica. Nobody knows the addresses of future
# replicas, so this policy reserves their port for users who may change our Services anyway.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: service-ports.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [services]
        scope: "*"
  matchConditions:
    - name: changes-routing-of-external-ips
      expression: has(object.spec.externalIPs) && (oldObject == null || object.spec != oldObject.spec)
  variables:
    - name: ports
      expression: object.spec.?ports.orValue([])
    # The limit keeps the loop short.
    - name: hasOnlyOtherPorts
      expression: >-
        size(variables.ports) <= 1000 &&
        !variables.ports.exists(port, port.port in [6443] && port.protocol == 'TCP')
    # A Service that has its addresses and ports already gets no new connections.
    - name: isUnchanged
      expression: >-
        oldObject != null && object.spec.?externalIPs == oldObject.spec.?externalIPs &&
        object.spec.?ports == oldObject.spec.?ports && object.spec.type == oldObject.spec.type
  validations:
    - expression: >-
        variables.isUnchanged || variables.hasOnlyOtherPorts ||
        authorizer.group('').resource('services').namespace('sriov-network-operator').check('update').allowed()
      message: >-
        to use spec.externalIPs with the port of the SR-IOV webhooks (6443) or with more than 1000 ports,
        you need the permission to update services in namespace sriov-network-operator
      reason: Forbidden
---
# Source: sriov-operator/templates/config-daemon/admissionpolicy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: config-daemon.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
    sriovnetwork.openshift.io/keep: "true"
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  policyName: config-daemon.sriovnetwork.openshift.io
  validationActions: [Deny]
---
# Source: sriov-operator/templates/config-daemon/admissionpolicy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: supported-nics.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
spec:
  policyName: supported-nics.sriovnetwork.openshift.io
  validationActions: [Deny]
---
# Source: sriov-operator/templates/networks/admissionpolicy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: networks.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
    sriovnetwork.openshift.io/keep: "true"
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  policyName: networks.sriovnetwork.openshift.io
  validationActions: [Deny]
---
# Source: sriov-operator/templates/operator/admissionpolicy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: webhooks.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
spec:
  policyName: webhooks.sriovnetwork.openshift.io
  validationActions: [Deny]
---
# Source: sriov-operator/templates/operator/admissionpolicy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: bindings.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
spec:
  policyName: bindings.sriovnetwork.openshift.io
  validationActions: [Deny]
---
# Source: sriov-operator/templates/operator/admissionpolicy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mirror-pods.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
    sriovnetwork.openshift.io/keep: "true"
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  policyName: mirror-pods.sriovnetwork.openshift.io
  validationActions: [Deny]
---
# Source: sriov-operator/templates/operator/admissionpolicy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pod-status.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
    sriovnetwork.openshift.io/keep: "true"
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  policyName: pod-status.sriovnetwork.openshift.io
  validationActions: [Deny]
---
# Source: sriov-operator/templates/operator/admissionpolicy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: new-objects.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
    sriovnetwork.openshift.io/keep: "true"
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  policyName: new-objects.sriovnetwork.openshift.io
  validationActions: [Deny]
---
# Source: sriov-operator/templates/operator/admissionpolicy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: service-ports.sriovnetwork.openshift.io
  labels:
    app.kubernetes.io/name: sriov-operator
    app.kubernetes.io/instance: "sriov-network-operator"
    app.kubernetes.io/version: "0.11.0"
spec:
  policyName: service-ports.sriovnetwork.openshift.io
  validationActions: [Deny]
