# The facts of the upstream operator that this project lacks on purpose, by subject and reason.
variable:
  The chart of upstream sets them, but this operator has one namespace and a fixed name:
    [WATCH_NAMESPACE, OPERATOR_NAME, NODE_NAME]
  Only the config daemon reads it: [DEST_DIR]
permission of the config daemon:
  The config daemon uses only some of these verbs, which our roles list:
    - "* *.sriovnetwork.openshift.io"
    - "* sriovnetworknodestates.sriovnetwork.openshift.io"
  The config daemon never sends these requests:
    - "* leases.coordination.k8s.io"
    - list infrastructures.config.openshift.io
    - watch infrastructures.config.openshift.io
    - list nodes
    - watch nodes
    - update nodes
    - watch pods
    - update configmaps
    - update events.events.k8s.io
  On OpenShift, a helper of the chart adds this rule:
    - use securitycontextconstraints.security.openshift.io
