//! Twenty nodes with their pods, which all need a drain.

use super::*;
use crate::support::{kinds::POOL, world};

pub(crate) const NODES: usize = 20;
/// A quarter of the nodes.
pub(crate) const LIMIT: usize = 5;
/// The time in which a busy machine starts the operator a few times, and a drain makes a step.
pub(crate) const LONG: Duration = Duration::from_secs(180);
/// A node that an administrator has cordoned.
pub(crate) const CORDONED: &str = "node-07";
/// A node that is deleted during the test.
pub(crate) const VANISHING: &str = "node-00";

/// Creates the nodes with their pods. A quarter of the nodes may drain at the same time. The pod of
/// the first node does not end by itself.
pub(crate) async fn fleet(admin: &User) -> Result<Vec<String>> {
    let most =
        json!({ "maxUnavailable": "25%", "nodeSelector": { "matchLabels": { "role": "bm" } } });
    admin.create(&world::custom(POOL, "bm", &most)).await?;
    let names: Vec<String> = (0..NODES).map(|index| format!("node-{index:02}")).collect();
    for name in &names {
        join(admin, name, &json!({ "role": "bm" })).await?;
        let own = format!("fast-{name}");
        admin
            .create(&if name == VANISHING {
                unkillable_pod(&own, name)
            } else {
                pod(&own, name)
            })
            .await?;
    }
    let cordon = json!({ "spec": { "unschedulable": true } });
    admin.merge(NODE, CORDONED, &cordon).await?;
    Ok(names)
}

/// Checks that nothing is left of the drains, and that only the cordon of the administrator exists.
pub(crate) async fn drains_left_nothing(admin: &User) -> Result<()> {
    for node in admin.list(NODE).await? {
        let name = text(&node, "/metadata/name");
        ensure!(
            (node["spec"]["unschedulable"] == true) == (name == CORDONED),
            "{node}"
        );
        ensure!(annotation(&node, CORDONED_BY).is_empty(), "{node}");
    }
    for state in admin.list(NODE_STATE).await? {
        ensure!(
            annotation(&state, CURRENT) == IDLE && annotation(&state, STARTED).is_empty(),
            "{state}"
        );
    }
    Ok(())
}
