//! Follows the `ResourceClaim`s of the pod to their classes and their VFs.

use std::{collections::BTreeSet, slice};

use super::facts::PodFacts;
use crate::{
    cli::commands::explain::explanation::{Evidence, Explanation},
    rules::{
        inject::Nad,
        model::{pod_claims::ClaimSource, vf_use::is_finished},
        node::dra::{Allocation, ClaimGap, DRIVER, ResourceClaim},
    },
};

pub(super) fn explain(facts: &PodFacts) -> Vec<Explanation> {
    // Kubernetes releases the claims of a finished pod.
    if is_finished(Some(facts.phase())) {
        return Vec::new();
    }
    let sources: BTreeSet<&ClaimSource> = facts.claims.all().collect();
    let answers = sources
        .into_iter()
        .flat_map(|source| [explain_claim(facts, source), explain_multus(facts, source)]);
    answers.flatten().collect()
}

fn explain_claim(facts: &PodFacts, source: &ClaimSource) -> Option<Explanation> {
    let objects = &facts.claim_objects;
    let object = source.to_string();
    let resource = source.kind().to_lowercase();
    let claim = match objects.claim(&facts.namespace, source) {
        Ok(claim) => claim,
        Err(ClaimGap::Missing) => {
            return Some(Explanation::problem(
                &format!(
                    "The {source} does not exist, so the pod cannot start. Create it in the namespace of the pod."
                ),
                vec![Evidence::new(&object, "metadata.name", "missing")],
                facts.kubectl(&format!("get {resource}s")),
            ));
        }
        Err(_) => return None,
    };
    let is_missing = |class: &&str| matches!(objects.classes.get(*class), Some(None));
    match (&claim.allocation, claim.classes().find(is_missing)) {
        (Allocation::Allocated(vfs), _) => {
            let node = &vfs.first()?.node;
            let addresses: Vec<&str> = vfs.iter().map(|vf| vf.pci_address.as_str()).collect();
            let addresses = addresses.join(", ");
            Some(Explanation::information(
                &format!(
                    "The pod gets VFs of the node {node} from the {source}, through the \
                    DeviceClass {}.",
                    class_names(claim)
                ),
                vec![Evidence::new(&object, "status.allocation", addresses)],
                facts.kubectl(&format!("get {resource} {} -o yaml", source.name())),
            ))
        }
        (Allocation::Pending, Some(class)) => Some(Explanation::problem(
            &format!("The {source} names the DeviceClass {class}, which does not exist."),
            vec![Evidence::new(
                &format!("DeviceClass {class}"),
                "metadata.name",
                "missing",
            )],
            "kubectl get deviceclasses".to_owned(),
        )),
        // The scheduler allocates a claim only when it finds a node for the pod. The pod can be
        // unschedulable for another reason, so a pending claim is not reported as a problem.
        (Allocation::Pending, None) => objects.requests_vfs(claim).then(|| {
            Explanation::information(
                &format!(
                    "The pod has no VF from the {source} yet. It needs a node on which the DRA \
                     driver offers free VFs of the DeviceClass {}.",
                    class_names(claim)
                ),
                vec![Evidence::new(&object, "status.allocation", "missing")],
                format!("kubectl get resourceslices --field-selector spec.driver={DRIVER}"),
            )
        }),
    }
}

fn class_names(claim: &ResourceClaim) -> String {
    let names: BTreeSet<&str> = claim.classes().collect();
    Vec::from_iter(names).join(", ")
}

/// Explains that Multus may not find the devices of a claim that the pod references with
/// `resourceClaimName` instead of a template.
fn explain_multus(facts: &PodFacts, source: &ClaimSource) -> Option<Explanation> {
    if facts.phase() != "Pending" || !facts.claims.named.contains(source) {
        return None;
    }
    let claimed = facts
        .claim_objects
        .devices(&facts.namespace, slice::from_ref(source));
    let nads = facts
        .networks
        .iter()
        .filter_map(|network| network.nad.read()?.as_ref());
    let mut resources = nads.flat_map(Nad::resources);
    resources.any(|resource| claimed.can_serve(resource)).then(|| {
        Explanation::problem(
            &format!(
                "Multus may not find the devices of the {source}, because it follows only claims \
                 from templates. Use resourceClaimTemplateName."
            ),
            vec![Evidence::new(&facts.object(), "spec.resourceClaims[*].resourceClaimName", source.name())],
            facts.kubectl(&format!("describe pod {}", facts.name)),
        )
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        cli::commands::explain::pod::tests::{change_pod, claiming, problem},
        testing::claims::{GPU, allocated, claim, request, request_of},
    };

    fn pending(claim: Value) -> PodFacts {
        let mut facts = claiming(claim);
        change_pod(&mut facts, |pod| pod["status"]["phase"] = json!("Pending"));
        facts
    }

    #[test]
    fn a_claim_leads_to_its_class_and_its_vfs() {
        let answers = explain(&claiming(allocated(
            "c",
            DRIVER,
            "worker-1",
            "0000-18-02-1",
        )));
        let said = format!("{answers:?}");
        assert!(!answers[0].is_problem && said.contains("0000:18:02.1") && said.contains(DRIVER));
        let answers = explain(&pending(claim("c", &[request("", 1)])));
        assert!(answers[0].next.contains("resourceslices"), "{answers:?}");
        for other in [
            allocated("c", GPU, "worker-1", "gpu-0"),
            claim("c", &[request_of(GPU)]),
        ] {
            assert_eq!(explain(&pending(other)), []);
        }
    }

    #[test]
    fn a_missing_object_is_a_problem_until_the_pod_has_finished() {
        let mut facts = pending(claim("c", &[request_of("typo")]));
        facts.claim_objects.classes.insert("typo".to_owned(), None);
        problem(
            &explain(&facts),
            &["DeviceClass typo, which does not exist"],
        );
        facts
            .claim_objects
            .claims
            .values_mut()
            .for_each(|claim| *claim = None);
        problem(
            &explain(&facts),
            &["ResourceClaim c does not exist", "get resourceclaims"],
        );
        change_pod(&mut facts, |pod| pod["status"]["phase"] = json!("Failed"));
        assert_eq!(explain(&facts), []);
    }

    #[test]
    fn multus_misses_a_claim_that_the_pod_names() {
        let mut facts = pending(allocated("c", DRIVER, "worker-1", "0000-18-02-1"));
        assert_eq!(explain(&facts).len(), 1);
        facts.claims.named = std::mem::take(&mut facts.claims.generated);
        problem(&explain(&facts)[1..], &["resourceClaimTemplateName"]);
    }
}
