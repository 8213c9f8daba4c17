//! The effects of a new list of supported NICs. A config daemon reads the list when it starts, and
//! reports only the listed NICs.

use serde_json::Value;

use crate::{
    api::{OPERATOR_LABEL, OPERATOR_NAME, node_policy::DEFAULT_POLICY_NAME},
    base::{object::ObjectTexts as _, text::non_empty},
    cli::{output::print_warning, preview::state::ClusterState},
    rules::{
        model::{
            Cluster, ClusterView, ParsedPolicy,
            nic_selector::NicQuery,
            supported_nics::{CONFIG_MAP, NicIds},
        },
        node::config_daemon::unlisted_models,
    },
};

/// The field managers of manual changes, which Helm and `kubectl apply` keep.
const MANUAL_MANAGERS: [&str; 2] = ["kubectl-edit", "kubectl-patch"];

/// The effects of the list in the files.
#[derive(Debug, Default)]
pub(crate) struct NicListEffects {
    /// One text for each used NIC model that the list lacks.
    pub(crate) losses: Vec<String>,
    /// One text for each policy that would take a newly listed NIC.
    pub(crate) warnings: Vec<String>,
}

impl NicListEffects {
    /// Compares the list of a cluster state with the earlier list.
    pub(super) fn new(before: &NicIds, state: &ClusterState) -> Self {
        // In development mode, the config daemon reports all NICs.
        if state.settings.admission.dev_mode.is_enabled() {
            return Self::default();
        }
        Self {
            losses: describe_lost_nics(&state.cluster),
            warnings: describe_growing_policies(before, &state.cluster),
        }
    }

    pub(crate) fn print(&self) {
        for text in self.losses.iter().chain(&self.warnings) {
            print_warning(text);
        }
    }
}

/// Returns true if an object is the list of the operator in this namespace.
pub(super) fn is_list(object: &Value, namespace: &str) -> bool {
    [object.kind(), object.namespace(), object.name()] == ["ConfigMap", namespace, CONFIG_MAP]
}

/// Removes the entries of the former release from the merged list, if the file comes from the
/// chart. A client-side apply would keep them, because Helm records no last applied file.
pub(super) fn remove_former_entries(merged: &mut Value, stored: &Value, file: &Value) {
    if file["metadata"]["labels"][OPERATOR_LABEL] != OPERATOR_NAME {
        return;
    }
    if let Some(Value::Object(entries)) = merged.get_mut("data") {
        entries.retain(|key, _| file["data"].get(key).is_some() || is_added_entry(stored, key));
    }
}

/// Returns true if an entry does not come from the former release. Without Helm, the field manager
/// of that release is unknown, so only the manual changes are certain.
fn is_added_entry(stored: &Value, key: &str) -> bool {
    let Some(managers) = stored["metadata"]["managedFields"].as_array() else {
        return false;
    };
    let field = format!("f:{key}");
    let owners: Vec<&str> = managers
        .iter()
        .filter(|entry| entry["fieldsV1"]["f:data"].get(&field).is_some())
        .filter_map(|entry| entry["manager"].as_str())
        .collect();
    if managers.iter().any(|entry| entry["manager"] == "helm") {
        !owners.is_empty() && !owners.contains(&"helm")
    } else {
        owners.iter().any(|owner| MANUAL_MANAGERS.contains(owner))
    }
}

fn describe_lost_nics(cluster: &Cluster) -> Vec<String> {
    let used = cluster.daemon_nodes().flat_map(|node| {
        let policies = cluster.policies_of(node);
        let nics = cluster.nics(node.name()).unwrap_or_default().iter();
        nics.filter(move |nic| nic.num_vfs > 0 || policies.iter().any(|it| it.nics().is_match(nic)))
            .map(|nic| (node.name(), nic))
    });
    unlisted_models(cluster.nic_ids(), used)
        .into_iter()
        .map(|(model, nics)| {
            format!(
                "the new ConfigMap {CONFIG_MAP} lacks the NIC {model}, so pods get no VFs from {}. \
                 Add the NIC to the chart value supportedExtraNICs",
                nics.join(", ")
            )
        })
        .collect()
}

/// Names the policies that would select a new model. No object shows if a node has such a NIC.
fn describe_growing_policies(before: &NicIds, cluster: &Cluster) -> Vec<String> {
    let mut warnings = Vec::new();
    if before.is_empty() {
        return warnings;
    }
    for policy in ClusterView::from(cluster).policies_except(DEFAULT_POLICY_NAME) {
        let models = new_models(policy, before, cluster.nic_ids());
        if !models.is_empty() && can_select_unreported_nic(policy, cluster) {
            warnings.push(format!(
                "policy {} would also take the newly listed NICs {}. If `lspci -nn` shows one on \
                 its nodes, such as the uplink, narrow spec.nicSelector first",
                policy.name(),
                models.join(", ")
            ));
        }
    }
    warnings
}

/// Returns the added models that fit the vendor and the device of a policy.
fn new_models(policy: &ParsedPolicy, before: &NicIds, after: &NicIds) -> Vec<String> {
    let selector = &policy.spec().nic_selector;
    let mut models = Vec::new();
    for vendor in after.vendors() {
        for device in after.devices(Some(vendor)) {
            let fits = non_empty(selector.vendor.as_ref()).is_none_or(|it| it == vendor)
                && non_empty(selector.device_id.as_ref()).is_none_or(|it| it == device);
            if fits && !before.has_pf(vendor, device) {
                models.push(format!("{vendor}:{device}"));
            }
        }
    }
    models
}

/// Returns true if a policy names no NIC, or a NIC that one of its nodes does not report.
fn can_select_unreported_nic(policy: &ParsedPolicy, cluster: &Cluster) -> bool {
    let query = policy.nics();
    if !query.can_match() || query.net_filter().is_some() {
        return false;
    }
    if query.names().next().is_none() {
        return true;
    }
    cluster
        .daemon_nodes()
        .filter(|node| node.has_labels(policy.node_selector()))
        .filter_map(|node| cluster.nics(node.name()))
        .any(|nics| {
            query.names().any(|(name, entry)| {
                !nics
                    .iter()
                    .any(|nic| NicQuery::is_name_of(name, entry, nic))
            })
        })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        cli::{
            input::{cluster::operator_settings, files::Document},
            preview::api_server::Checker,
        },
        settings::GivenSettings,
        testing::{NAMESPACE, custom_resource_in, node, node_state, policy_spec, reported_nic},
    };

    const XXV710: &str = "8086 158b 154c";
    const INTEL_82599: &str = "8086 10fb 10ed";

    fn list(data: &Value) -> Value {
        let labels = json!({OPERATOR_LABEL: OPERATOR_NAME});
        let metadata = json!({"name": CONFIG_MAP, "namespace": NAMESPACE, "labels": labels});
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data})
    }

    /// Applies a list to a cluster with these objects, and one node with one NIC.
    fn effects(nic: &Value, stored: &[Value], file: Value) -> NicListEffects {
        let documents = [Document::new("test", file)];
        let settings = operator_settings::assume(NAMESPACE, &GivenSettings(Vec::new())).unwrap();
        let mut state = ClusterState::new(settings).expecting(&documents);
        let status = json!({"interfaces": [reported_nic(nic)]});
        state.insert(&node("a", &json!({})));
        state.insert(&node_state(NAMESPACE, "a", &json!({}), &status));
        for object in stored {
            state.insert(object);
        }
        let mut checker = Checker::new(state);
        checker.check_all(&documents);
        checker.nic_list
    }

    #[test]
    fn a_nic_with_vfs_that_the_new_list_lacks_is_a_loss() {
        let mut stored = [list(&json!({"a": XXV710, "b": INTEL_82599}))];
        let shorter = || list(&json!({"a": XXV710}));
        let used = json!({"deviceID": "10fb", "numVfs": 4});
        let losses = effects(&used, &stored, shorter()).losses.concat();
        assert!(
            losses.contains("8086:10fb, so pods get no VFs from ens1f0 of a"),
            "{losses}"
        );

        let unused = json!({"deviceID": "10fb"});
        assert!(effects(&unused, &stored, shorter()).losses.is_empty());
        let renamed = list(&json!({"c": INTEL_82599}));
        assert!(effects(&used, &stored, renamed).losses.is_empty());

        for (installer, owner, is_kept) in [
            ("helm", "helm", false),
            ("helm", "ansible", true),
            ("argocd-controller", "argocd-controller", false),
            ("argocd-controller", "kubectl-edit", true),
        ] {
            stored[0]["metadata"]["managedFields"] = json!([
                {"manager": installer, "fieldsV1": {"f:data": {"f:a": {}}}},
                {"manager": owner, "fieldsV1": {"f:data": {"f:b": {}}}},
            ]);
            let losses = effects(&used, &stored, shorter()).losses;
            assert_eq!(losses.is_empty(), is_kept, "{installer}, {owner}");
        }
    }

    #[test]
    fn a_policy_that_would_take_a_newly_listed_nic_is_named() {
        for (selector, is_named) in [
            (json!({"vendor": "8086"}), true),
            (json!({"deviceID": "10fb"}), true),
            (json!({"pfNames": ["ens1f0", "eno1"]}), true),
            (json!({"vendor": "15b3"}), false),
            (json!({"vendor": "8086", "deviceID": "158b"}), false),
            (json!({"vendor": "8086", "pfNames": ["ens1f0#0-1"]}), false),
            (json!({"rootDevices": ["0000:18:00.0"]}), false),
            (json!({"netFilter": "aws/NetworkID:1"}), false),
        ] {
            let mut spec = policy_spec("", &json!({}));
            spec["nicSelector"] = selector.clone();
            let policy = custom_resource_in(NAMESPACE, "SriovNetworkNodePolicy", "p", spec);
            let stored = [list(&json!({"a": XXV710})), policy];
            let longer = list(&json!({"a": XXV710, "b": INTEL_82599}));
            let warnings = effects(&json!({}), &stored, longer).warnings.concat();
            let expected = "policy p would also take the newly listed NICs 8086:10fb.";
            assert_eq!(warnings.starts_with(expected), is_named, "{selector}");
        }
    }
}
