# The values with which bundle.sh renders the chart.
namespace:
  create: true
supportedOpenShiftNICs: true
operator:
  clusterType: openshift
  cniBinPath: /var/lib/cni/bin
  # With the feature gate metricsExporter, the Prometheus of OpenShift collects the VF metrics.
  metricsExporter:
    prometheusOperator:
      enabled: true
      deployRules: true
      namespace: openshift-monitoring
      serviceAccount: prometheus-k8s
