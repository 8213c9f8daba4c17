//! Tests that a remedy names its node, and fits the error of the config daemon.

use super::*;

#[test]
fn a_remedy_names_the_node_that_has_the_problem() {
    let message = "it waits";
    let with_reason = |type_: &str, status: &str, reason: &str| {
        let mut condition = condition(type_, status, message);
        condition["reason"] = reason.into();
        condition
    };
    let set_state = |world: &mut StatusObjects, conditions: Value| {
        let state = json!({"metadata": {"name": "bm-1", "generation": 3}, "status": {"syncStatus": "InProgress", "conditions": conditions}});
        world.node_states = Readable::Read(vec![
            object(json!({"metadata": {"name": "bm-0"}})),
            object(state),
        ]);
    };
    for (quoted, of_node) in [
        (
            with_reason("Draining", "True", "DrainBlocked"),
            vec![
                with_reason("DrainDegraded", "True", "DrainFailed"),
                with_reason("Phase", "True", "Draining"),
            ],
        ),
        (
            with_reason("NodesStalled", "True", "R"),
            vec![with_reason("Phase", "True", "Stalled")],
        ),
    ] {
        one_problem(&[message, "explain node/bm-1"], |world| {
            set_state(
                world,
                json!([vec![with_reason("Ready", "False", "NotReady")], of_node].concat()),
            );
            let conditions = [condition("Ready", "True", ""), quoted];
            world.config = Readable::Read(Some(object(config(&conditions))));
        });
    }
    one_problem(&["a is not ready", "explain node/bm-1"], |world| {
        let labels = json!({"node-role.kubernetes.io/worker": "", "zone": "a"});
        world.nodes = Readable::Read(
            [(
                "bm-1".to_owned(),
                object(json!({"metadata": {"labels": labels}})),
            )]
            .into(),
        );
        let mut policy = policy::<Value>("a", &json!(1));
        policy["metadata"]["generation"] = 3.into();
        policy["status"] = json!({"conditions": [
            with_reason("Ready", "False", "R"),
            with_reason("Progressing", "False", "NotProgressing"),
        ]});
        world.policies = Readable::Read(vec![object(policy)]);
    });
}

#[test]
fn errors_of_the_firmware_have_their_remedies() {
    for (error, remedy) in [
        (
            "the device 0000:3b:00.0 does not support link type change",
            "Remove linkType",
        ),
        (
            "change required for link type but the policy is externally managed",
            "Set the link type in the firmware",
        ),
        // The cause of a failed call can be the text of another known error.
        (
            "configFW(): failed: operation not supported",
            "add mellanox to spec.disablePlugins",
        ),
    ] {
        let state = json!({"metadata": {"name": "n"}, "status": {"lastSyncError": error}});
        one_problem(&[error, remedy], |world| {
            world.node_states = Readable::Read(vec![object(state)]);
        });
    }
}

#[test]
fn a_replica_that_runs_but_is_not_ready_has_its_reason_in_the_log() {
    one_problem(&["1 of 2 pods are ready", "logs operator-2"], |world| {
        let mut unready = operator_pod();
        unready["metadata"]["name"] = "operator-2".into();
        unready["status"]["conditions"][0]["status"] = "False".into();
        world.pods = Readable::Read(vec![object(operator_pod()), object(unready)]);
        let mut deployments = world.deployments.read().unwrap().clone();
        deployments[0].status = Some(object(json!({"readyReplicas": 1})));
        world.deployments = Readable::Read(deployments);
    });
}

#[test]
fn a_missing_provided_secret_does_not_point_to_the_condition() {
    one_problem(&["is missing", "create it, or correct its name"], |world| {
        let variables = json!([{"name": crate::settings::OPERATOR_CA_CRT}]);
        let pod = json!({"containers": [{"name": "operator", "env": variables}]});
        let mut deployments = world.deployments.read().unwrap().clone();
        deployments[0].spec.as_mut().unwrap().template.spec = Some(object(pod));
        world.deployments = Readable::Read(deployments);
        let name = "operator-webhook-cert".to_owned();
        world.secrets.insert(name, Readable::Read(None));
    });
}
