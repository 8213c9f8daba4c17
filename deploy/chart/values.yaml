# A comment that opens with "--" is the text of the table in README.md.

operator:
  # -- Replicas. All of them serve the webhooks. Only the leader changes the cluster. 0 stops the operator, as a restore needs.
  replicas: 2
  # -- Address of the metrics. Empty: `:8080`, with `hostNetwork` `:9645`. `"0"` turns the metrics off.
  metricsBindAddress: ""
  # -- Run in the nodes' network, for API servers that cannot reach pods (some CNIs on hosted control planes). The ports are
  # then 9643 (webhooks), 9644 (probes) and 9645 (metrics), since nodes of the control plane use 6443 themselves.
  hostNetwork: false
  # -- Tolerations of the operator's pods. If Helm finds only one Node, the chart adds one for its cordon.
  tolerations:
    - key: node-role.kubernetes.io/master
      operator: Exists
      effect: NoSchedule
    - key: node-role.kubernetes.io/control-plane
      operator: Exists
      effect: NoSchedule
  # -- Node selector of the operator's pods. Empty: the nodes of the control plane if Helm finds at least two, because a node has
  # the token of its pods. To allow all nodes, or if Helm fails to list the Nodes, set `kubernetes.io/os: linux`.
  nodeSelector: {}
  # -- Affinity of the operator's pods. By default, they prefer nodes of the control plane, and each replica prefers its
  # own node.
  affinity:
    nodeAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 1
          preference:
            matchExpressions:
              - key: node-role.kubernetes.io/control-plane
                operator: In
                values: [""]
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels:
                app.kubernetes.io/name: sriov-operator
  # -- Resources of the operator's container, and of the Jobs of the cleanup. There are no limits, because a throttled replica makes webhook calls fail.
  resources:
    requests:
      cpu: 100m
      memory: 100Mi
  # -- Priority class of the operator's pods. With a lower class, every user who may create pods can evict them.
  priorityClassName: system-node-critical
  # -- More environment variables of the operator, by name. Every setting has a variable. These values override those of
  # the chart.
  extraEnv: {}
  # -- Replaces `sriov-network-operator` in the names of objects.
  nameOverride: ""
  # -- Name of the operator's Deployment, ServiceAccount and roles. Empty: derived from the names of the release and the
  # chart.
  fullnameOverride: ""
  # -- Prefix of the SR-IOV resource names.
  resourcePrefix: openshift.io
  # -- The directory on the nodes where CNI plugins are installed.
  cniBinPath: /opt/cni/bin
  # -- The directory of the kubelet on the nodes, such as `/var/lib/k0s/kubelet`. Empty: `/var/lib/kubelet`.
  kubeletRootDir: ""
  # -- The platform: `kubernetes` or `openshift`.
  clusterType: kubernetes
  # -- Minutes for which the operator keeps the node state of a deleted node.
  staleNodeStateCleanupDelayMinutes: "30"
  tls:
    # -- Cipher suites that the webhooks offer, IANA or OpenSSL names between commas. Empty: secure defaults.
    cipherSuites: ""
    # -- Lowest TLS version of the webhooks, such as `VersionTLS13`. Empty: TLS 1.2.
    minVersion: ""
    # -- Key exchange groups of the webhooks, best first, between commas. Empty: secure defaults.
    curvePreferences: ""
  metricsExporter:
    # -- Port of the metrics exporter, which the feature gate `metricsExporter` enables.
    port: "9110"
    # -- SELinux type of the exporter's container, such as `spc_t`. Empty: the default of the runtime.
    seLinuxType: ""
    certificates:
      # -- Secret with the serving certificate of the metrics exporter.
      secretName: metrics-exporter-cert
    prometheusOperator:
      # -- Create a ServiceMonitor for the metrics exporter, with a role and a token for Prometheus.
      enabled: false
      # -- ServiceAccount of Prometheus. `monitoring.serviceMonitor.enabled` also lets it find the operator.
      serviceAccount: prometheus-k8s
      # -- Namespace of Prometheus.
      namespace: monitoring
      # -- Also create recording rules for the counters of the metrics exporter.
      deployRules: false
  externalDrainer:
    # -- Let another controller drain the nodes.
    enabled: false
  admissionControllers:
    # -- Turn both webhooks on or off in the `SriovOperatorConfig` that `sriovOperatorConfig.deploy`
    # creates. The toggles below `sriovOperatorConfig` override this value. With `null`, a new
    # config has both webhooks, and an existing one keeps its toggles. Argo CD and `helm template`
    # do not see the existing config, so they turn both on.
    enabled: null
    # -- Pods that are denied while the injector does not answer. Empty: those that would lack their VFs. `true`: all pods with a network annotation. `false`: none.
    requireInjector: null
    # -- The pods that serve the webhooks: `in-process` (the operator) or `dedicated` (DaemonSets of the same image).
    serving: in-process
    # -- Port of the webhooks. Empty: 6443, with `operator.hostNetwork` 9643.
    port: null
    networkPolicy:
      operator:
        # -- Port of the API server that the operator webhook can reach with dedicated serving.
        port: "6443"
      injector:
        # -- Port of the API server that the injector can reach with dedicated serving.
        port: "6443"
    certificates:
      secretNames:
        # -- Secret with the serving certificate of the operator webhook.
        operator: operator-webhook-cert
        # -- Secret with the serving certificate of the injector.
        injector: network-resources-injector-cert
      certManager:
        # -- Let cert-manager issue the certificates, and let its CA injector write `caBundle`.
        enabled: false
        # -- Create a CA, its issuer and both Certificates. Otherwise, create both Certificates yourself, with the names of
        # the two Secrets.
        generateSelfSigned: false
      custom:
        # -- Provide the certificates yourself. If this and `certManager.enabled` are off, the operator creates and rotates
        # them.
        enabled: false
        operator:
          # -- CA certificates that verify the certificate of the operator webhook, as PEM. Empty: `ca.crt` of the Secret,
          # which the operator reads when it starts.
          caCrt: ""
          # -- Certificate of the operator webhook, as PEM. Empty, together with `tlsKey`: the Secret exists already.
          tlsCrt: ""
          # -- The private key, as PEM.
          tlsKey: ""
        injector:
          # -- CA certificates that verify the certificate of the injector, as PEM. Empty: `ca.crt` of the Secret, which
          # the operator reads when it starts.
          caCrt: ""
          # -- Certificate of the injector, as PEM. Empty, together with `tlsKey`: the Secret exists already.
          tlsCrt: ""
          # -- The private key, as PEM.
          tlsKey: ""

# -- Used if `operator.nameOverride` is empty.
nameOverride: ""
# -- Used if `operator.fullnameOverride` is empty.
fullnameOverride: ""

namespace:
  # -- Create the Namespace, with the Pod Security label that the config daemon needs. Use this with `kubectl apply` and
  # GitOps, because Helm needs the namespace before it installs the chart. An uninstallation keeps it.
  create: false

networkPolicy:
  # -- Create a NetworkPolicy that limits who can connect to the operator's pods. It has no effect with `operator.hostNetwork`.
  enabled: true
  # -- Clients that can connect to the webhooks, as in `ingress.from` of a NetworkPolicy. Set it to the addresses of your API
  # servers, see "Network access". Empty: every client.
  webhookClients: []
  # -- Clients that can read the metrics, as in `ingress.from` of a NetworkPolicy. Empty: no client but the pod's own node.
  metricsClients:
    - namespaceSelector: {}
      podSelector:
        matchLabels:
          app.kubernetes.io/name: prometheus
  # -- Ports of the API server that the operator's pods and the Jobs of the cleanup can reach. Empty: the chart has no rule for egress.
  apiServerPorts: []

# -- Allow `spec.externalIPs` of a Service only for users who may update the Services of the operator. With such an address, every
# user can stop the webhooks. If false, this applies only to the port of the webhooks.
restrictExternalIPs: false

flowControl:
  # -- Give the operator its own priority level at the API server, so that the requests of other pods cannot stop it.
  enabled: true
  # -- The `nominalConcurrencyShares` of this level. The default levels of Kubernetes have 245 together.
  shares: 20

sriovOperatorConfig:
  # -- Create the `SriovOperatorConfig` named `default`. `null` acts like `false`, but an upgrade then fails if it would delete the config of the release.
  deploy: null
  # -- Turn the injector on or off. With `null`, it follows `operator.admissionControllers.enabled`.
  enableInjector: null
  # -- Turn the operator webhook on or off. With `null`, it follows `operator.admissionControllers.enabled`.
  enableOperatorWebhook: null
  # -- Nodes on which the config daemon runs. Empty: Linux nodes with the label `node-role.kubernetes.io/worker`, or all Linux nodes if no node has it when the operator first deploys the daemon.
  configDaemonNodeSelector: {}
  # -- Log level of operator and config daemon: 0 info, 1 debug, 2 trace.
  logLevel: 2
  # -- Configure NICs without a drain of the node.
  disableDrain: false
  # -- The configuration mode: the running `daemon` configures the NICs, or `systemd` does before the network starts.
  configurationMode: daemon
  # -- Plugins of the config daemon to turn off.
  disablePlugins: []
  # -- Feature gates by name, each `true` or `false`.
  featureGates: {}
  # -- More environment variables of the config daemon, by name.
  configDaemonEnvVars: {}

# -- More NICs that policies can select, each `Name: "vendor device vf-device"` with the PCI ids.
supportedExtraNICs: []

# -- Also list the eight NIC models that only the operator of OpenShift lists, such as the Intel 82599.
# A policy that selects only a vendor then also configures these NICs.
supportedOpenShiftNICs: false

# -- Tolerations, priority classes and resources of the DaemonSets that the operator deploys, see "DaemonSets".
daemonSets: {}

# -- Names of the pull secrets of all pods.
imagePullSecrets: []

# -- Pull policy of the operator's image.
imagePullPolicy: IfNotPresent

# `make images` adds the digests. `sriov-operator images` prints this list. An image without a digest is one whose digest was
# not known when its version was set.
images:
  # -- The operator. Empty: `sriov-operator` with the `appVersion` of the chart, which is the name that `make image` uses.
  operator: ""
  # -- The config daemon. If the tag shows a release up to v1.6.0, which has no command `wait-for-config`, the chart turns off
  # the feature gate `blockDevicePluginUntilConfigured` in the config that it creates.
  sriovConfigDaemon: ghcr.io/k8snetworkplumbingwg/sriov-network-operator-config-daemon:v1.7.0
  # -- The SR-IOV CNI plugin.
  sriovCni: ghcr.io/k8snetworkplumbingwg/sriov-cni:v2.10.0@sha256:0f225c399f080445c70ff6ca5c8439c607f515688a24c7a65b733cf758e76376
  # -- The InfiniBand SR-IOV CNI plugin.
  ibSriovCni: ghcr.io/k8snetworkplumbingwg/ib-sriov-cni:v1.3.0
  # v0.40.0 reads no VFs, so it fails for each pod with one.
  # -- The OVS CNI plugin. Empty: it is not installed.
  ovsCni: ghcr.io/k8snetworkplumbingwg/ovs-cni-plugin:v0.39.0@sha256:435f374b434b3bc70a5cfaba0011fdcf5f433d96b98b06d29306cbd8db3a8c21
  # -- The RDMA CNI plugin. Empty: it is not installed.
  rdmaCni: ghcr.io/k8snetworkplumbingwg/rdma-cni:v1.6.0
  # -- The device plugin.
  sriovDevicePlugin: ghcr.io/k8snetworkplumbingwg/sriov-network-device-plugin:v3.11.0@sha256:7c5901727d4500f103f038c178b41dc6450afa6f324306c1973495c9a7c4f5a5
  # -- The injector with dedicated serving. Keep it empty, because it must be the image of the operator.
  resourcesInjector: ""
  # -- The operator webhook with dedicated serving. Keep it empty, because it must be the image of the operator.
  webhook: ""
  # -- The metrics exporter.
  metricsExporter: ghcr.io/k8snetworkplumbingwg/sriov-network-metrics-exporter:v1.2.0
  # -- The proxy in front of the metrics exporter.
  metricsExporterKubeRbacProxy: quay.io/brancz/kube-rbac-proxy:v0.23.0

dra:
  # -- Experimental: let pools choose Dynamic Resource Allocation. Grants the permissions for the DRA driver, and sets the feature gate
  # `draPools` unless `sriovOperatorConfig.featureGates` has it. Turn off the gate first, so that all nodes move back.
  enabled: false
  # -- The DRA driver. It has no default, because the driver has no release.
  driverImage: ""
  # -- Create the two CRDs of the driver. Turn this off if the cluster has them.
  installCrds: true

monitoring:
  serviceMonitor:
    # -- Create a ServiceMonitor, its token and a Service for the metrics of the operator.
    enabled: false
    # -- Labels by which your Prometheus selects the ServiceMonitors, also that of the exporter.
    labels: {}
    # -- Time between two reads of the metrics.
    interval: 30s
  prometheusRule:
    # -- Create alerts about the operator.
    enabled: false
    # -- Labels by which your Prometheus selects the alerts, and the rules of the exporter.
    labels: {}
  grafanaDashboard:
    # -- Create a ConfigMap with a Grafana dashboard.
    enabled: false
    # -- Labels by which your Grafana finds the ConfigMap.
    labels:
      grafana_dashboard: "1"
  resourceUse:
    # -- Export how many VFs of each resource pods hold. The leader then watches all pods. Sets the feature gate `resourceUseMetrics`.
    enabled: false

cleanup:
  # -- Delete the `SriovOperatorConfig` and all deployed components before `helm uninstall` deletes the operator.
  enabled: true
  # -- Time limit of this cleanup.
  timeout: 5m

# -- More objects to create, each as a mapping or as text. They can be templates, see `extraDeployTemplates`.
extraDeploy: []

# -- The entries of `extraDeploy` that Helm renders as templates: `always` all, `never` none, and `auto` texts and the objects that use
# Helm's data, such as `.Release`. With `auto`, the templates of other programs stay, such as those in a Prometheus alert.
extraDeployTemplates: auto
