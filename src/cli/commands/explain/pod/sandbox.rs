//! Gives the advice for an error of Multus or of a CNI plugin.

use super::facts::{PodFacts, PodNetwork};
use crate::rules::node::sandbox_errors::{self, ErrorPlace};

/// Returns the cause of the error with its remedy, and the next command.
pub(super) fn advise(facts: &PodFacts, node: &str, message: &str) -> (String, String) {
    let show_programs =
        format!("kubectl get pods --all-namespaces --field-selector spec.nodeName={node}");
    let selected = |name: &str| {
        let mut networks = facts.networks.iter();
        networks.find(|it| it.name == name || it.config_name.as_deref() == Some(name))
    };
    let found = sandbox_errors::diagnose(message, |it| selected(it).is_some());
    let advice = found.advice + ".";
    if found.is_cluster_network {
        let is_unread = |it: &&PodNetwork| !matches!(it.nad.read(), Some(Some(_)));
        let doubt = facts.networks.iter().find(is_unread).map(|it| {
            format!(
                " This assumes that spec.config of {}/{}, which was not read, has another name.",
                it.namespace, it.name
            )
        });
        return (advice + &doubt.unwrap_or_default(), show_programs);
    }
    let network = sandbox_errors::network(message).and_then(selected);
    let next = match found.known.map(|known| known.place) {
        Some(ErrorPlace::Pod) => facts.kubectl(&format!("get pod {} -o yaml", facts.name)),
        Some(ErrorPlace::Network) => show_network(facts, network),
        Some(ErrorPlace::Vfs) | None if facts.has_node_problem => {
            format!("kubectl sriov explain node/{node}")
        }
        Some(ErrorPlace::Vfs) => format!("kubectl sriov vfs {node}"),
        None if network.is_some() => show_network(facts, network),
        Some(ErrorPlace::Programs) | None => show_programs,
    };
    (advice, next)
}

/// Returns the command that shows the network of an error, or else all networks of the namespace.
fn show_network(facts: &PodFacts, network: Option<&PodNetwork>) -> String {
    match network {
        Some(PodNetwork {
            namespace, name, ..
        }) => {
            format!("kubectl -n {namespace} get network-attachment-definition {name} -o yaml")
        }
        None => facts.kubectl("get network-attachment-definitions -o yaml"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::{commands::explain::pod::tests::facts, input::cluster::Readable};

    #[test]
    fn the_next_command_follows_the_cause() {
        let (network, node) = ("definition fast -o yaml", "explain node/a");
        // The commands for a healthy node, and for a node with a problem.
        for (error, said, commands) in [
            ("Could not allocate IP in range", "Enlarge", [network; 2]),
            (
                "namespace isolation enabled",
                "networkNamespace",
                ["get pod app"; 2],
            ),
            (
                "error dialing DHCP daemon",
                "dhcp daemon",
                ["spec.nodeName=a"; 2],
            ),
            ("failed to get VF information", "no VF", ["vfs a", node]),
            ("new", "the CNI plugin of the network fast", [network, node]),
        ] {
            for (has_node_problem, command) in [false, true].into_iter().zip(commands) {
                let facts = PodFacts {
                    has_node_problem,
                    ..facts()
                };
                let message = format!("error adding container to network \"fast\": {error}");
                let (advice, next) = advise(&facts, "a", &message);
                assert!(
                    advice.contains(said) && !advice.contains("cluster network"),
                    "{advice}"
                );
                assert!(next.contains(command), "{error}: {next}");
            }
        }
    }

    #[test]
    fn an_error_of_the_cluster_network_is_not_blamed_on_a_selected_one() {
        let message = "error adding container to network \"cbr0\": \
                       no IP addresses available in range set";
        let (advice, next) = advise(&facts(), "a", message);
        assert!(
            advice.starts_with("The cluster network cbr0") && !advice.contains("spec."),
            "{advice}"
        );
        assert!(next.ends_with("spec.nodeName=a"), "{next}");

        let mut facts = facts();
        facts.networks[0].nad = Readable::from_failure("no answer");
        let (advice, _) = advise(&facts, "a", message);
        assert!(
            advice.contains("assumes that spec.config of default/fast"),
            "{advice}"
        );

        facts.networks[0].config_name = sandbox_errors::config_name(r#"{"name": "cbr0"}"#);
        let (advice, next) = advise(&facts, "a", message);
        assert!(
            advice.contains("spec.ipam") && next.contains("definition fast"),
            "{advice}"
        );
    }
}
