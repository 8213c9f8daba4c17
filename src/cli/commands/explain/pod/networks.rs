//! Checks that the pod selects networks that need virtual functions.

use super::facts::{PodFacts, annotation};
use crate::{
    api::annotations::NETWORKS,
    base::field_error::annotation_path,
    cli::{
        commands::explain::explanation::{Evidence, Explanation},
        input::cluster::{Readable, pod_networks::selected_networks},
    },
    rules::model::vf_use::requested_devices,
};

pub(super) fn explain(facts: &PodFacts) -> Vec<Explanation> {
    let field = annotation_path(NETWORKS);
    let value = annotation(&facts.pod, NETWORKS);
    let show = |value: &str| vec![Evidence::new(&facts.object(), &field, value)];
    match selected_networks(&facts.pod.metadata, &facts.multus_namespace) {
        Err(errors) => vec![Explanation::problem(
            &format!("An annotation of the pod is invalid: {errors}"),
            show(value),
            facts.kubectl(&format!("get pod {} -o yaml", facts.name)),
        )],
        Ok(selected)
            if selected.is_empty()
                && requested_devices(&facts.pod).is_empty()
                && facts.claims.all().next().is_none() =>
        {
            vec![Explanation::information(
                "The pod selects no network, so it gets no virtual function.",
                show("missing"),
                facts.kubectl("get network-attachment-definitions"),
            )]
        }
        Ok(_) => explain_nads(facts),
    }
}

/// Explains the networks that do not exist, and those that need no virtual function.
fn explain_nads(facts: &PodFacts) -> Vec<Explanation> {
    let explanations = facts.networks.iter().filter_map(|network| {
        let namespace = &network.namespace;
        let name = &network.name;
        let object = format!("NetworkAttachmentDefinition {namespace}/{name}");
        match &network.nad {
            Readable::Read(None) => Some(Explanation::problem(
                &format!("The network {namespace}/{name} does not exist. If the network is in \
                    another namespace, name it in the annotation."),
                vec![Evidence::new(&object, "metadata.name", "missing")],
                "kubectl get network-attachment-definitions --all-namespaces".to_owned(),
            )),
            Readable::Read(Some(nad)) if nad.resources().next().is_none() => Some(Explanation::information(
                &format!(
                    "The network {namespace}/{name} names no resource, so the pod gets no virtual \
                     function for it. A network for the CNI \
                     plugin sriov needs this annotation."
                ),
                facts.resource_name_keys.iter()
                    .map(|key| Evidence::new(&object, &annotation_path(key), "missing"))
                    .collect(),
                format!("kubectl -n {namespace} get network-attachment-definition {name} -o yaml"),
            )),
            Readable::Unreadable(unreadable) if network.nad.is_unknown_kind() => {
                Some(Explanation::problem(
                    &format!("The network {namespace}/{name} does not exist: {unreadable}."),
                    vec![Evidence::new(&object, "metadata.name", "missing")],
                    "kubectl sriov preflight".to_owned(),
                ))
            }
            Readable::Read(Some(_)) | Readable::Unreadable(_) => None,
        }
    });
    explanations.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        cli::commands::explain::pod::tests::{change_pod, facts, problem},
        rules::inject::Nad,
    };

    #[test]
    fn networks_that_provide_no_virtual_function_are_explained() {
        let mut facts = facts();
        assert_eq!(explain(&facts), []);
        facts.networks[0].nad = Readable::Read(None);
        problem(&explain(&facts), &["default/fast does not exist"]);
        facts.networks[0].nad = Readable::Read(Some(Nad::default()));
        let answers = explain(&facts);
        assert!(!answers[0].is_problem, "{answers:?}");
        assert!(answers[0].text.contains("default/fast names no resource"));
        assert!(format!("{answers:?}").contains("example.com/resource"));
    }

    #[test]
    fn the_annotation_of_the_pod_is_explained() {
        let mut facts = facts();
        change_pod(&mut facts, |pod| {
            pod["metadata"]["annotations"][NETWORKS] = "a/b/c".into();
        });
        problem(&explain(&facts), &["more than one '/'"]);
        change_pod(&mut facts, |pod| {
            pod["metadata"]["annotations"] = serde_json::json!({});
            pod["spec"]["containers"] = serde_json::json!([]);
        });
        let answers = explain(&facts);
        assert!(!answers[0].is_problem && answers[0].text.contains("selects no network"));
    }
}
