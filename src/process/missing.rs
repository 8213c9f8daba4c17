//! Names at the start what an installation lacks, so that one attempt shows all of it.

use std::collections::BTreeSet;

use kube::{Client, Resource};
use tracing::warn;

use crate::{
    api::{
        API_VERSION, GROUP, SriovNetworkNodePolicy, SriovNetworkNodeState, SriovNetworkPoolConfig,
        SriovOperatorConfig, SriovOperatorConfigSpec,
    },
    k8s::{call::call_within, connect::CONNECT_TIMEOUT},
    rules::{network::NetworkKind, render::Component},
    settings::Settings,
};

/// Names the images that a config with the defaults would lack. The process continues, because the
/// webhooks and the controllers work without them.
pub(crate) fn warn_about_images(settings: &Settings) {
    let config = SriovOperatorConfigSpec::default();
    let missing: BTreeSet<&str> = Component::ALL
        .into_iter()
        .flat_map(|component| component.missing_images(&config, settings))
        .collect();
    if !missing.is_empty() {
        warn!(
            variables = Vec::from_iter(missing).join(","),
            "images are not set, so their components are not deployed. The operator takes no \
             default images, because they could replace those of a production cluster. \
             `kubectl sriov images` prints those of the chart"
        );
    }
}

/// Names the CRDs that the API server does not serve. The process continues, because an installer
/// can create them a moment later.
pub(crate) async fn warn_about_crds(client: &Client) {
    let request = client.list_api_group_resources(API_VERSION);
    let served = match call_within(CONNECT_TIMEOUT, "list", "the kinds", request).await {
        Ok(list) => list.resources,
        Err(error) if error.is_unknown_kind() => Vec::new(),
        // The watches report other errors.
        Err(_) => return,
    };
    let plurals = [
        SriovOperatorConfig::plural(&()),
        SriovNetworkNodePolicy::plural(&()),
        SriovNetworkNodeState::plural(&()),
        SriovNetworkPoolConfig::plural(&()),
    ];
    let missing: Vec<String> = plurals
        .into_iter()
        .chain(NetworkKind::ALL.map(|kind| kind.plural().into()))
        .filter(|plural| served.iter().all(|kind| kind.name != *plural))
        .map(|plural| format!("{plural}.{GROUP}"))
        .collect();
    if !missing.is_empty() {
        warn!(
            crds = missing.join(","),
            "CRDs are not installed. Run `kubectl sriov crds | kubectl apply --server-side -f -`"
        );
    }
}
