//! The reasons of the Events that the operator publishes. Programs read them, so a reason is never
//! renamed.

/// Defines [`Reason`] from a table: name, type and `action` of the Event.
macro_rules! reasons {
    ($($(#[$doc:meta])* $name:ident: $type:ident $action:ident,)*) => {
        /// The reasons of all Events.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub(crate) enum Reason {
            $($(#[$doc])* $name,)*
        }

        impl Reason {
            /// Returns the reason, the type and the action as the API server stores them.
            pub(crate) const fn fields(self) -> [&'static str; 3] {
                match self {
                    $(Self::$name => [stringify!($name), stringify!($type), stringify!($action)],)*
                }
            }
        }
    };
}

reasons! {
    /// An object has the condition `Ready` for the first time.
    ReadyAdded: Normal StatusChange,
    /// The condition `Ready` has another status or message.
    ReadyChanged: Normal StatusChange,
    /// A component was enabled.
    ComponentEnabled: Normal Rollout,
    /// A component was disabled.
    ComponentDisabled: Normal Rollout,
    /// The operator found its config terminating, and finished the deletion. Create the config again.
    ConfigDeleted: Warning Rollout,
    /// The operator repaired an object that somebody had changed or deleted.
    DriftRepaired: Warning Repair,
    /// Another field manager keeps changing an object, so the operator repairs it less often.
    FieldManagerConflict: Warning Repair,
    /// The operator deleted a NetworkAttachmentDefinition, because its network is gone or names
    /// another namespace.
    DefinitionDeleted: Warning Repair,
    /// A certificate was issued or renewed.
    CertificateRenewed: Normal Certificate,
    /// A serving certificate is invalid.
    InvalidCertificate: Warning Certificate,
    /// The operator could not call a webhook through its Service.
    WebhookUnreachable: Warning Register,
    /// The config sets an unknown feature gate.
    UnknownFeatureGate: Warning Validate,
    /// The ConfigMap of the injector has an invalid entry.
    InvalidSwitches: Warning Validate,
    /// A policy, or a part of it, has no effect.
    InvalidPolicy: Warning Validate,
    /// Policies contradict each other on a node.
    PolicyConflict: Warning Validate,
    /// An externally managed NIC has fewer virtual functions than a policy needs.
    VirtualFunctionsMissing: Warning Configure,
    /// The node selector or `otherConfig` of a pool is invalid, so it has no effect.
    InvalidPool: Warning Validate,
    /// A node keeps its RDMA mode and `ovsConfig`, because its pools are ambiguous or invalid.
    AmbiguousPools: Warning Validate,
    /// The node selector of the config is invalid.
    InvalidNodeSelector: Warning Validate,
    /// No ConfigMap has room for the device plugin configuration of a node.
    DevicePluginConfigFull: Warning Configure,
    /// An annotation that limits the time of drains is invalid.
    InvalidDrainTimeout: Warning Validate,
    /// The drain of a node begins.
    DrainStarted: Normal DrainNode,
    /// A node waits for its drain. Users do not have to do anything.
    DrainWaiting: Normal DrainNode,
    /// A node cannot drain until a user does something.
    DrainBlocked: Warning DrainNode,
    /// A drain took too long, and the operator tries again later.
    DrainGivenUp: Warning DrainNode,
    /// The operator has stopped a node that reboots in a loop.
    RebootsStopped: Warning DrainNode,
    /// A node is drained, so that its config daemon can continue.
    DrainCompleted: Normal DrainNode,
    /// Pods that the operator never restarts stay on a drained node, and can lose their VFs.
    PodsNotDrained: Warning DrainNode,
    /// The operator has deleted pods, so that their successors get new VFs.
    PodsRestarted: Normal CompleteDrain,
    /// A pod stays without its VF, or the operator has failed to delete it. Delete it yourself.
    PodsNotRestarted: Warning CompleteDrain,
    /// A running pod has lost its VF. The Event is about that pod. Delete the pod.
    VfLost: Warning Validate,
    /// A node is in use again after its drain.
    DrainEnded: Normal CompleteDrain,
    /// The operator has canceled a requested drain, because the node may no longer need it.
    DrainCanceled: Normal DrainNode,
    /// The operator has restarted a config daemon, so that the daemon checks if its node still
    /// needs a drain.
    ConfigDaemonRestarted: Normal DrainNode,
    /// A new pod of the device plugin cannot start before the node is drained.
    DevicePluginWaiting: Warning ConfigureNode,
    /// The hardware offload that a pool asks for cannot be configured.
    OffloadBlocked: Warning ConfigureOffload,
    /// The config daemon of a node makes no progress.
    NodeStalled: Warning ConfigureNode,
    /// Annotations or an invalid object hold changes of nodes.
    RolloutHeld: Normal Rollout,
    /// The held nodes may change.
    RolloutContinued: Normal Rollout,
    /// The operator paused a new config, because the previous one was deleted during a pause.
    PauseRestored: Warning Rollout,
    /// A node has finished one step of its move between the device plugin and the DRA driver.
    NodeMoving: Normal ConfigureNode,
    /// A node cannot move between the device plugin and the DRA driver, although its pool asks for
    /// that.
    NodeNotMoved: Warning ConfigureNode,
    /// The operator cannot write the DRA driver or its objects.
    DraDriverFailed: Warning Configure,
}
