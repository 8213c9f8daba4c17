//! The verdicts about pods, DaemonSets and Deployments: why a pod does not run, how far an update
//! is, and when a node program may get a new pod template.

pub(crate) mod component_pod;
pub(crate) mod container;
pub(crate) mod daemon_set;
pub(crate) mod daemon_update;
pub(crate) mod deployment;
pub(crate) mod pod;
pub(crate) mod pod_state;
pub(crate) mod young_pods;
