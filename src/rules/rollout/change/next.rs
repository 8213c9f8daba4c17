//! Compares a node with its desired state, and names the one change that comes next.

use crate::{
    api::{DEVICE_PLUGIN_LABEL, SriovNetworkNodeStateSpec},
    rules::{
        drain::protocol::has_drain_request,
        model::{
            Cluster, NodeSummary, ParsedPolicy, allocation::AllocationMode,
            daemon_settings::DaemonSettings, pool::Pool,
        },
        node::config_daemon::{
            NodeEffect, ReportedNode, RolloutView, adds_reboot, predict_changes,
        },
        node_state::{
            ConfiguredNics, ResourceNames, hash_spec, known_nics::NicFacts, placement::SelectedNode,
        },
        rollout::{
            change::moves::{can_begin, is_unused, is_used},
            hold::{PendingChange, is_drain_needed},
            stored::NodeStateSummary,
            terms::{
                DaemonReport, NodeWait, SeenSuccess, WaitReason,
                origin::{SelectedBy, SpecOrigin},
                shrunk::policies_of,
                versions::{Change, ChangeContent, Versions},
            },
        },
    },
};

/// The next change of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum NextChange {
    /// The settings stay. The operator may repair its objects, and nothing holds a repair.
    Nothing,
    /// The node keeps its settings, because something that is missing may return, because a
    /// resource is in use, or because no ConfigMap has room for its device plugin.
    Wait(NodeWait),
    Spec,
    /// Only the configuration of the device plugin changes, which needs no drain.
    PluginConfig,
    /// The node begins to move to the DRA driver, or back.
    Move(AllocationMode),
}

/// The stored and the desired state of a node.
pub(crate) struct ComparedNode<'a> {
    pub(crate) node: &'a NodeSummary,
    /// The node state, or the deleted one. `None` if its content is unknown.
    pub(crate) stored: Option<&'a NodeStateSummary>,
    pub(crate) success: SeenSuccess,
    pub(crate) selected: &'a SelectedNode,
    /// The desired spec, and its [`hash_spec`].
    pub(crate) spec: &'a SriovNetworkNodeStateSpec,
    pub(crate) spec_hash: u64,
    /// True if the operator has written the desired spec, and somebody else has changed it.
    pub(crate) is_drifted: bool,
    /// True if the device plugin has a configuration that differs from the desired one.
    pub(crate) has_other_plugin_config: bool,
    /// The reason why no ConfigMap has room for the desired configuration of the device plugin.
    pub(crate) lack_of_room: Option<&'static str>,
    /// The desired mode. `None` without a node state.
    pub(crate) mode: Option<AllocationMode>,
    /// The wait for something that is missing. Previews pass only one that no time ends.
    pub(crate) wait: Option<&'a NodeWait>,
    /// The wait for a resource in use. Unlike `wait`, it delays no drain for the stored spec.
    pub(crate) in_use: Option<&'a NodeWait>,
}

impl NextChange {
    /// Returns the change as the holds see it.
    pub(crate) fn pending(&self) -> Option<PendingChange> {
        match self {
            Self::Nothing | Self::Wait(_) => None,
            Self::Spec => Some(PendingChange {
                has_new_spec: true,
                needs_drain: None,
            }),
            Self::PluginConfig => Some(PendingChange {
                has_new_spec: false,
                needs_drain: Some(false),
            }),
            Self::Move(_) => Some(PendingChange::DRAIN),
        }
    }
}

impl ComparedNode<'_> {
    /// Returns the next change. The spec comes first, and a move comes last.
    pub(crate) fn next_change(&self) -> NextChange {
        if let Some(wait) = self.kept_for_users() {
            return NextChange::Wait(wait.clone());
        }
        if let Some(cause) = self.refusal() {
            return NextChange::Wait(NodeWait::new(WaitReason::PluginConfigFull, cause));
        }
        let change = if self.is_drifted {
            NextChange::Nothing
        } else if self.has_new_spec() {
            NextChange::Spec
        } else if self.has_other_plugin_config {
            NextChange::PluginConfig
        } else {
            self.find_move()
                .map_or(NextChange::Nothing, NextChange::Move)
        };
        // A drain waits too, because the pool that limits it can be the missing object.
        let has_work =
            change != NextChange::Nothing || has_drain_request(self.node.drain_request());
        match self.wait {
            Some(wait) if has_work => NextChange::Wait(wait.clone()),
            _ => change,
        }
    }

    /// Returns the wait for a resource in use, once nothing else that is missing can return.
    pub(crate) fn kept_for_users(&self) -> Option<&NodeWait> {
        self.in_use
            .filter(|_| self.wait.is_none() && self.has_new_spec())
    }

    /// Returns why the node cannot get its desired state. During a wait, that state is not final.
    pub(crate) fn refusal(&self) -> Option<&'static str> {
        self.lack_of_room.filter(|_| self.wait.is_none())
    }

    /// Returns true if the desired spec can change the node.
    pub(crate) fn has_new_spec(&self) -> bool {
        if self.is_drifted {
            return false;
        }
        if let Some(stored) = self.stored {
            return stored.written.spec_hash != self.spec_hash;
        }
        // A new node has no settings. Those of a node that offers VFs are unknown.
        let label = self.node.labels.get(DEVICE_PLUGIN_LABEL);
        self.node.allocation().is_serving(label)
            || self.spec_hash != hash_spec(&SriovNetworkNodeStateSpec::default())
    }

    /// Returns the mode to which the node moves with a drain, now or after its other changes. A
    /// node without VFs needs no move.
    pub(crate) fn wanted_move(&self) -> Option<AllocationMode> {
        let mode = self.mode?;
        let stored = self.stored?;
        let allocation = self.node.allocation();
        let is_pending = allocation.step.is_none() && allocation.mode != mode;
        let gets_vfs = self.spec.interfaces.iter().any(|nics| !nics.is_empty());
        let will_be_used = gets_vfs || is_used(self.node, stored);
        (is_pending && will_be_used && !is_unused(self.node, stored)).then_some(mode)
    }

    fn find_move(&self) -> Option<AllocationMode> {
        let mode = self.wanted_move()?;
        can_begin(self.node, self.stored?).then_some(mode)
    }

    /// Returns the content of a change, which decides if it needs a trial.
    pub(crate) fn content(&self, next: &NextChange, cluster: &Cluster) -> ChangeContent {
        match next {
            NextChange::Spec => {
                let origin = self.stored_origin();
                let versions = self.versions();
                ChangeContent {
                    changes: origin.versions.changes_to(&versions, cluster),
                    is_restoration: !self.has_applied() && origin.was_applied(self.spec, &versions),
                }
            }
            NextChange::Move(mode) => ChangeContent {
                changes: vec![Change::move_to(*mode)],
                is_restoration: false,
            },
            _ => ChangeContent::default(),
        }
    }

    /// Returns the origin to store while the node keeps its spec. A held node without settings
    /// needs one too, or a missing label would end its hold.
    pub(crate) fn kept_origin(&self, installation: Option<u32>, pools: &[Pool]) -> SpecOrigin {
        let mut origin = self.stored_origin();
        if self.has_applied() {
            origin.forget_earlier_spec();
        }
        if let Some(stored) = self.stored {
            self.update_shrunk(&mut origin, &stored.written.resources, &stored.written.nics);
            self.update_nics(&mut origin, &stored.written.nics, false);
            // The end of the wait for a label must not look like the edit of a selector.
            let labels = &stored.origin.selected_by.labels;
            if self.wait.is_none() {
                origin.lost_labels.extend(labels.clone());
            }
            origin
                .lost_labels
                .retain(|key, _| self.node.labels.get(key).is_none());
        }
        self.with_selection(origin, installation, pools)
    }

    fn update_nics(&self, origin: &mut SpecOrigin, configured: &ConfiguredNics, is_final: bool) {
        let Some(stored) = self.stored else {
            return;
        };
        let policies: Vec<&ParsedPolicy> = self.selected.policies().collect();
        origin.nics.update(&NicFacts {
            reported: &stored.nics,
            renames: &stored.details.renames,
            configured,
            policies: &policies,
            uses_systemd: self.selected.settings.uses_systemd,
            follows_policies: is_final && self.selected.invalid_policies.is_empty(),
        });
    }

    /// Returns the origin to store with the desired spec. `is_complete` is false if that spec keeps
    /// stored parts, because the report lacks NICs.
    pub(crate) fn new_origin(
        &self,
        installation: Option<u32>,
        pools: &[Pool],
        is_complete: bool,
    ) -> SpecOrigin {
        let mut origin = self.stored_origin();
        origin.lost_labels.clear();
        self.update_nics(
            &mut origin,
            &ConfiguredNics::new(self.spec),
            self.wait.is_none(),
        );
        if self.wait.is_none() && !origin.moved_names.is_empty() {
            let policies: Vec<&ParsedPolicy> = self.selected.policies().collect();
            origin
                .moved_names
                .forget_edited(&origin.versions, &policies);
        }
        if self.has_new_spec() {
            let next = ResourceNames::new(self.spec);
            let nics = ConfiguredNics::new(self.spec);
            if let Some(stored) = self.stored {
                for resource in stored.written.resources.iter() {
                    let specs = (&stored.written.nics, &nics);
                    origin.moved_names.record(resource, specs, &stored.nics);
                }
            }
            self.record_shrunk(&mut origin, &nics);
            self.update_shrunk(&mut origin, &next, &nics);
            // The first settings can precede the success for the empty spec, which has no work.
            let is_untouched =
                origin.is_first_and_empty() && self.stored.is_some_and(|it| !it.has_vfs());
            let was_applied = self.has_applied() || is_untouched;
            origin.replace(self.spec, self.versions(), was_applied);
            if let Some(stored) = self.stored
                && let Some(former) = stored
                    .written
                    .resources
                    .retire(&next, &origin.former_resources)
            {
                origin.former_resources = former;
            }
        } else if is_complete && self.wait.is_none() {
            // An edit can change the version of a policy without changing this spec. With the
            // earlier version, a replaced card would look like a mistyped selector.
            origin.confirm(self.spec, self.versions());
            if let Some(stored) = self.stored {
                self.update_shrunk(&mut origin, &stored.written.resources, &stored.written.nics);
            }
            let has_vfs = self.stored.is_some_and(NodeStateSummary::has_vfs);
            let has_settings = !origin.versions.is_empty() || !origin.shrunk.is_empty();
            if !has_settings && self.is_applied() && !has_vfs {
                origin = SpecOrigin::default();
            }
        }
        // A node without settings has nothing to lose, so it waits for nothing that is missing.
        if origin == SpecOrigin::default() {
            return origin;
        }
        self.with_selection(origin, installation, pools)
    }

    /// Records the resources that the new spec reduces for a missing NIC.
    fn record_shrunk(&self, origin: &mut SpecOrigin, nics: &ConfiguredNics) {
        let Some(stored) = self.stored else {
            return;
        };
        let policies: Vec<&ParsedPolicy> = self.selected.policies().collect();
        for resource in stored.written.resources.iter() {
            let before = stored.written.resources.settings(resource);
            let own = || policies_of(resource, &policies);
            let is_edited = own().any(|policy| origin.versions.has_earlier_version(policy));
            let mut lost: Vec<_> = stored
                .written
                .nics
                .gaps_of(resource, &stored.nics)
                .collect();
            lost.retain(|nic| {
                let is_given_up =
                    is_edited && own().all(|policy| nic.is_omitted_by(&policy.spec().nic_selector));
                !is_given_up && !nics.has_nic(resource, nic)
            });
            for nic in lost {
                let new_name = nic.new_name(&stored.nics);
                origin
                    .shrunk
                    .add(resource, before.vfs, nic.label(), new_name, &policies);
            }
        }
    }

    fn update_shrunk(
        &self,
        origin: &mut SpecOrigin,
        resources: &ResourceNames,
        nics: &ConfiguredNics,
    ) {
        // A policy or a label that is missing may return.
        if self.wait.is_none() && !origin.shrunk.is_empty() {
            let policies: Vec<&ParsedPolicy> = self.selected.policies().collect();
            origin.shrunk.update(resources, nics, &policies);
        }
    }

    fn with_selection(
        &self,
        mut origin: SpecOrigin,
        installation: Option<u32>,
        pools: &[Pool],
    ) -> SpecOrigin {
        if self.wait.is_some() {
            return origin;
        }
        let is_used = |name: &str| origin.versions.policies().any(|used| used == name);
        let policies: Vec<&ParsedPolicy> = self
            .selected
            .policies()
            .filter(|policy| {
                let resource = &policy.spec().resource_name;
                is_used(policy.name()) || origin.shrunk.contains(resource)
            })
            .collect();
        let installation = installation.or(origin.selected_by.installation);
        let mut selected_by = SelectedBy::new(installation, &self.node.labels, &policies, pools);
        if selected_by.pools.is_empty() {
            selected_by.named_pool.clone_from(&self.selected.named_pool);
        }
        // The correction of an invalid policy can come as a replacement too.
        let invalid = self.selected.invalid_policies.iter();
        selected_by
            .policies
            .extend(invalid.filter(|name| is_used(name)).cloned());
        origin.selected_by = selected_by;
        origin
    }

    fn stored_origin(&self) -> SpecOrigin {
        let mut origin: SpecOrigin = self
            .stored
            .map_or_default(|stored| (*stored.origin).clone());
        if self.success == SeenSuccess::PreviousSpec {
            origin.finish_previous_spec();
        }
        origin
    }

    fn versions(&self) -> Versions {
        let policies = self.selected.policies_in(self.spec);
        let mut versions = Versions::new(self.spec, &policies);
        // The VFs of a policy without a reported NIC come from the stored spec. With the present
        // version, a mistyped selector would count as applied when the NIC returns.
        if let Some(stored) = self.stored {
            for policy in policies.iter().filter(|it| !self.selected.has_nic_for(it)) {
                versions.keep_version(policy.name(), &stored.origin.versions);
            }
        }
        versions
    }

    /// Returns true if the node has applied the stored spec, even if it works on that spec again.
    fn has_applied(&self) -> bool {
        self.success == SeenSuccess::StoredSpec || self.is_applied()
    }

    fn is_applied(&self) -> bool {
        self.stored
            .is_some_and(|stored| stored.report == DaemonReport::Applied)
    }
}

/// A new spec with the report of its node.
pub(crate) struct SpecEffect<'a> {
    pub(crate) state: &'a NodeStateSummary,
    pub(crate) reported: &'a ReportedNode,
    pub(crate) stored: &'a SriovNetworkNodeStateSpec,
    pub(crate) new: &'a SriovNetworkNodeStateSpec,
    pub(crate) is_restoration: bool,
}

impl SpecEffect<'_> {
    /// Returns true if the spec causes a drain that the node has not requested yet, or may do so.
    pub(crate) fn needs_drain(&self, settings: DaemonSettings) -> bool {
        if self.state.has_partial_drain() {
            return adds_reboot(self.reported, self.stored, self.new, settings);
        }
        if !self.is_restoration {
            return is_drain_needed(self.reported, self.stored, self.new, settings);
        }
        let mut reported = self.reported.clone();
        if has_drain_request(self.state.drain_request(None)) && !settings.disables_drain {
            // The config daemon has not touched the node, because it still waits for its drain.
            reported.is_synced = false;
            let changes = predict_changes(&RolloutView {
                reported: &reported,
                before: self.new,
                after: self.new,
                is_spec_changed: false,
                settings_before: settings,
                settings,
            });
            return changes.iter().any(|it| it.effect >= NodeEffect::Drain);
        }
        // The report of a failed attempt shows the VFs that the attempt has left.
        reported.is_synced |= self.state.error.is_some();
        is_drain_needed(&reported, self.stored, self.new, settings)
    }
}
