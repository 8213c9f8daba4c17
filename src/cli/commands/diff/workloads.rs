//! Finds the workloads whose next pods would not start after a migration or an upgrade.

use k8s_openapi::api::{admissionregistration::v1::MutatingWebhookConfiguration, core::v1::Pod};
use serde::Deserialize;
use serde_json::Value;

use super::{cluster::DiffCluster, report::DiffReport};
use crate::{
    api::{pool_config::LabelSelector, webhook_entries::main_entry},
    base::text::ShortList,
    cli::{
        input::cluster::FactReader,
        preview::api_server::{network_warnings, skipped_pods},
    },
    k8s::collection::Collection,
    rules::{
        model::label_selector::ParsedLabelSelector,
        render::{Component, INJECTOR_WEBHOOK_CONFIG, skipped_namespaces},
        validate::network_devices::NEEDS_NEWER_PLUGIN,
        workload::daemon_set::has_image,
    },
};

pub(super) async fn compare(cluster: &DiffCluster, report: &mut DiffReport) {
    if Component::Injector.is_enabled(&cluster.state.config().spec) {
        add_skipped_pods(cluster, report).await;
    }
    if replaces_infiniband_plugin(cluster) {
        for (network, warning) in network_warnings::find(&cluster.state) {
            if warning == NEEDS_NEWER_PLUGIN {
                report
                    .losses
                    .push(network_warnings::describe(&network, &warning));
            }
        }
    }
}

/// Adds the pods with networks in each namespace that the injector skips from now on.
async fn add_skipped_pods(cluster: &DiffCluster, report: &mut DiffReport) {
    let reader = FactReader::new(&cluster.connected);
    let configurations = Collection::of::<MutatingWebhookConfiguration>(None);
    let answer = reader
        .get::<Value>(&configurations, INJECTOR_WEBHOOK_CONFIG)
        .await;
    let injector = answer.read().and_then(Option::as_ref);
    for namespace in skipped_namespaces(&cluster.state.settings) {
        let Some(object) = cluster.live("Namespace", "", namespace) else {
            continue;
        };
        // A pod that no injector receives today already requests its VFs itself.
        if injector.is_none_or(|injector| !receives(injector, object)) {
            continue;
        }
        let mut names = ShortList::default();
        let add = |pod: Value| {
            if skipped_pods::needs_injector(&cluster.state, namespace, &pod) {
                names.extend(pod["metadata"]["name"].as_str());
            }
        };
        let pods = Collection::of::<Pod>(Some(namespace)).metadata_only();
        reader.for_each(&pods, add).await;
        if !names.is_empty() {
            report.losses.push(format!(
                "{}. Move or check the workloads of these pods: {}",
                skipped_pods::warning(namespace),
                names.join(", ")
            ));
        }
    }
    for reason in reader.unreadable() {
        report.warnings.push(format!(
            "the list of breaking changes is incomplete: {reason}"
        ));
    }
}

/// Returns true if the API server sends the pods of a namespace to the live injector.
fn receives(injector: &Value, namespace: &Value) -> bool {
    let selector =
        LabelSelector::deserialize(&main_entry(&injector["webhooks"])["namespaceSelector"]).ok();
    let labels = &namespace["metadata"]["labels"];
    ParsedLabelSelector::parse("namespaceSelector", selector.as_ref())
        .is_ok_and(|selector| selector.is_match(|key| labels[key].as_str()))
}

/// Returns true if the live config daemon installs another image of the InfiniBand CNI plugin.
fn replaces_infiniband_plugin(cluster: &DiffCluster) -> bool {
    let image = &cluster.state.settings.components.images.infiniband_cni;
    cluster.daemon.iter().any(|it| !has_image(it, image))
}
