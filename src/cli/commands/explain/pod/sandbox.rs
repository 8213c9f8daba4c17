//! Gives the advice for an error of Multus or of a CNI plugin.

use super::facts::{PodFacts, PodNetwork};
use crate::rules::node::sandbox_errors::{self, ErrorPlace};

/// Returns the cause of the error with its remedy, and the next command.
pub(super) fn advise(facts: &PodFacts, node: &str, message: &str) -> (String, String) {
    let known = sandbox_errors::find(message);
    let mut advice = known.map_or_else(
        || {
            let author = sandbox_errors::author(message);
            format!(
                "The error is from {author}, so look it up in the documentation of that program."
            )
        },
        |known| format!("{}.", known.advice()),
    );
    let name = sandbox_errors::network(message);
    let network = facts.networks.iter().find(|it| Some(&*it.name) == name);
    let unselected = name.filter(|_| network.is_none());
    if let Some(name) = unselected {
        advice = format!(
            "The pod selects no network {name}, so this is the cluster network, or the name in \
             spec.config of a NetworkAttachmentDefinition. For the cluster network, change the \
             configuration of its CNI plugin instead. {advice}"
        );
    }
    let show_programs =
        format!("kubectl get pods --all-namespaces --field-selector spec.nodeName={node}");
    let next = match known.map(|known| known.place) {
        Some(ErrorPlace::Pod) => facts.kubectl(&format!("get pod {} -o yaml", facts.name)),
        Some(ErrorPlace::Network) if unselected.is_some() => show_programs,
        Some(ErrorPlace::Network) => show_network(facts, network),
        Some(ErrorPlace::Vfs) | None if facts.has_node_problem => {
            format!("sriov-operator explain node/{node}")
        }
        Some(ErrorPlace::Vfs) => format!("sriov-operator vfs {node}"),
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
    use crate::cli::commands::explain::pod::tests::facts;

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
            advice.contains("no network cbr0, so this is the cluster"),
            "{advice}"
        );
        assert!(next.ends_with("spec.nodeName=a"), "{next}");
    }
}
