//! The warning about the drains of other programs.

use super::*;

const CORDON: &str = "node.kubernetes.io/unschedulable";

/// Returns an installation whose replicas have this pod spec. The nodes have these specs, and only
/// the first one has the label `infra`.
fn installation(replicas: i32, pod: &Value, nodes: &[Value]) -> StatusObjects {
    let mut gathered = world();
    let mut deployments = gathered.deployments.read().unwrap().clone();
    let spec = deployments[0].spec.as_mut().unwrap();
    spec.replicas = Some(replicas);
    spec.template.spec = Some(object(pod.clone()));
    gathered.deployments = Readable::Read(deployments);
    let nodes = nodes.iter().enumerate().map(|(index, spec)| {
        let labels = if index == 0 {
            json!({"infra": ""})
        } else {
            json!({})
        };
        let node = json!({"metadata": {"labels": labels}, "spec": spec});
        (format!("node-{index}"), object(node))
    });
    gathered.nodes = Readable::Read(nodes.collect());
    gathered
}

fn warning(gathered: &StatusObjects) -> String {
    let warnings = StatusReport::new(gathered).warnings.into_iter();
    let texts: Vec<_> = warnings
        .map(|it| format!("{} -> {}", it.what, it.remedy))
        .collect();
    texts.concat()
}

#[test]
fn the_remedy_fits_the_placement_of_the_replicas() {
    let plain = json!({});
    let tolerations = json!([{"key": CORDON, "operator": "Exists", "effect": "NoSchedule"}]);
    let tolerant = json!({"tolerations": tolerations});
    let on_host = json!({"hostNetwork": true});
    let tolerant_on_host = json!({"hostNetwork": true, "tolerations": tolerations});
    let selecting = json!({"nodeSelector": {"infra": ""}});
    let own = json!({"matchLabels": {"app.kubernetes.io/name": "sriov-operator"}});
    let terms = json!([{"topologyKey": "kubernetes.io/hostname", "labelSelector": own}]);
    let apart = json!({"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}});
    let tainted = |key| json!({"taints": [{"key": key, "effect": "NoSchedule"}]});
    let one = [json!({})];
    let two = [json!({}), json!({})];
    let one_reserved = [json!({}), tainted("gpu")];
    let one_cordoned = [json!({}), tainted(CORDON)];
    let add = format!(
        "add {{key: {CORDON}, operator: Exists}} to operator.tolerations of the chart. \
         Without the chart, see docs/install/helm.md"
    );
    let toleration = &*format!("a second node, or {add}");
    let both = format!("operator.replicas to 1, and {add}");
    for (replicas, pod, nodes, end) in [
        (2, &plain, &one[..], Some(toleration)),
        (2, &selecting, &two, Some(toleration)),
        (2, &plain, &one_reserved, Some(toleration)),
        (2, &on_host, &one, Some(&both)),
        (2, &apart, &one, Some(&both)),
        (2, &tolerant_on_host, &one, Some("operator.replicas to 1")),
        (3, &on_host, &two, Some("operator.replicas to 2")),
        (2, &tolerant, &two, Some("change that value")),
        (2, &tolerant, &one, None),
        (2, &plain, &two, None),
        (2, &plain, &one_cordoned, None),
        (2, &on_host, &two, None),
        (1, &plain, &one, None),
        (0, &tolerant, &two, None),
        (2, &plain, &[], None),
    ] {
        let found = warning(&installation(replicas, pod, nodes));
        let is_expected = end.map_or(found.is_empty(), |end| found.ends_with(end));
        assert!(is_expected, "{replicas} {pod} {nodes:?}: {found}");
    }
}

#[test]
fn only_a_budget_of_the_replicas_blocks_and_the_verdict_stays() {
    let mut gathered = installation(2, &json!({}), &[json!({})]);
    gathered.budgets = Readable::Read(Vec::new());
    let verdict = StatusReport::new(&gathered).verdict;
    for (name, blocks) in [("sriov-operator", true), ("other", false)] {
        let selector = json!({"matchLabels": {"app.kubernetes.io/name": name}});
        let budget = json!({"metadata": {}, "spec": {"selector": selector}});
        gathered.budgets = Readable::Read(vec![object(budget)]);
        let found = warning(&gathered);
        assert_eq!(found.contains("kubectl drain of node node-0"), blocks);
        assert_eq!(StatusReport::new(&gathered).verdict, verdict);
    }
}
