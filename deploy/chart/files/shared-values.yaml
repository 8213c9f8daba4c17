# The keys that templates/_values.tpl knows. A template can read neither values.yaml nor the schema, so a test compares this file with them.

# The values that the upstream chart also has, and how it reads them.
#
#   text     The value as text. An empty value, or one that does not match `pattern`, becomes `default`.
#   switch   True if the value is not empty and its text matches `pattern`. The patterns differ, because the upstream chart tests a
#            value with `if`, writes it into YAML, or passes it to the operator.
#   list     A list without its empty entries.
#   mapping  A mapping without the entries that are null.
#   texts    The same, with each value as text.
shared:
  nameOverride: { type: text }
  fullnameOverride: { type: text }
  operator.metricsBindAddress: { type: text }
  operator.tolerations: { type: list }
  operator.nodeSelector: { type: texts }
  operator.affinity: { type: mapping }
  operator.extraEnv: { type: texts }
  operator.nameOverride: { type: text }
  operator.fullnameOverride: { type: text }
  operator.resourcePrefix: { type: text }
  operator.cniBinPath: { type: text }
  operator.clusterType: { type: text }
  operator.staleNodeStateCleanupDelayMinutes: { type: text, pattern: "^[0-9]+$" }
  operator.tls.cipherSuites: { type: text }
  operator.tls.minVersion: { type: text }
  operator.tls.curvePreferences: { type: text }
  operator.metricsExporter.port: { type: text }
  operator.metricsExporter.seLinuxType: { type: text }
  operator.metricsExporter.certificates.secretName: { type: text, default: metrics-exporter-cert }
  operator.metricsExporter.prometheusOperator.enabled: { type: switch, pattern: "(?i)^true$" }
  operator.metricsExporter.prometheusOperator.serviceAccount: { type: text }
  operator.metricsExporter.prometheusOperator.namespace: { type: text }
  operator.metricsExporter.prometheusOperator.deployRules: { type: switch, pattern: "(?i)^true$" }
  operator.externalDrainer.enabled: { type: switch, pattern: "^true$" }
  operator.admissionControllers.enabled: { type: switch, pattern: "(?i)^(true|yes|y|on)$" }
  operator.admissionControllers.networkPolicy.operator.port: { type: text }
  operator.admissionControllers.networkPolicy.injector.port: { type: text }
  operator.admissionControllers.certificates.secretNames.operator: { type: text, default: operator-webhook-cert }
  operator.admissionControllers.certificates.secretNames.injector: { type: text, default: network-resources-injector-cert }
  operator.admissionControllers.certificates.certManager.enabled: { type: switch, pattern: "(?i)^true$" }
  operator.admissionControllers.certificates.certManager.generateSelfSigned: { type: switch, pattern: "." }
  operator.admissionControllers.certificates.custom.enabled: { type: switch, pattern: "." }
  operator.admissionControllers.certificates.custom.operator.caCrt: { type: text }
  operator.admissionControllers.certificates.custom.operator.tlsCrt: { type: text }
  operator.admissionControllers.certificates.custom.operator.tlsKey: { type: text }
  operator.admissionControllers.certificates.custom.injector.caCrt: { type: text }
  operator.admissionControllers.certificates.custom.injector.tlsCrt: { type: text }
  operator.admissionControllers.certificates.custom.injector.tlsKey: { type: text }
  sriovOperatorConfig.deploy: { type: switch, pattern: "." }
  sriovOperatorConfig.configDaemonNodeSelector: { type: texts }
  sriovOperatorConfig.logLevel: { type: text, default: "0" }
  sriovOperatorConfig.disableDrain: { type: switch, pattern: "(?i)^(true|yes|y|on)$" }
  sriovOperatorConfig.configurationMode: { type: text, default: daemon }
  sriovOperatorConfig.disablePlugins: { type: list }
  sriovOperatorConfig.featureGates: { type: mapping }
  sriovOperatorConfig.configDaemonEnvVars: { type: texts }
  supportedExtraNICs: { type: list }
  imagePullSecrets: { type: list }
  # deploy/release.sh sets this default.
  images.operator: { type: text, default: "" }
  images.sriovConfigDaemon: { type: text }
  images.sriovCni: { type: text }
  images.ibSriovCni: { type: text }
  images.ovsCni: { type: text }
  images.rdmaCni: { type: text }
  images.sriovDevicePlugin: { type: text }
  images.resourcesInjector: { type: text }
  images.webhook: { type: text }
  images.metricsExporter: { type: text }
  images.metricsExporterKubeRbacProxy: { type: text }
  extraDeploy: { type: list }

# The values that only this chart has. The schema checks everything below them.
own:
  - operator.replicas
  - operator.hostNetwork
  - operator.kubeletRootDir
  - operator.resources
  - operator.priorityClassName
  - operator.admissionControllers.requireInjector
  - operator.admissionControllers.serving
  - operator.admissionControllers.port
  - sriovOperatorConfig.enableInjector
  - sriovOperatorConfig.enableOperatorWebhook
  - namespace
  - networkPolicy
  - restrictExternalIPs
  - flowControl
  - supportedOpenShiftNICs
  - daemonSets
  - imagePullPolicy
  - dra
  - monitoring
  - cleanup
  - extraDeployTemplates
