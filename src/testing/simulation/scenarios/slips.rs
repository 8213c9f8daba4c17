//! Scripted tests of edits with which a policy cannot work.

use serde_json::json;
use tokio::time::sleep;

use super::script::{
    ADMIN, POLICY, POOL, add_pool, assert_no_harm, assert_stays, has_message, is_drained,
    is_rolled_out, minutes, ready_cluster, request_eight_vfs, wait_for, wanted_vfs,
};
use crate::{
    api::annotations::SPEC_ORIGIN,
    testing::simulation::{
        actors::{administrator::act, nic::MAX_MTU, server::Server},
        objects::{NAMESPACE, ObjectFields, POLICIES, POOLS},
        seeds::{
            cluster::in_virtual_time,
            slips::{SLIPS, make_and_revert},
        },
        world::World,
    },
};

fn select_nic(world: &World, policy: &str, name: &str) {
    let patch = json!({ "spec": { "nicSelector": { "pfNames": [name] } } });
    world.api.writer(ADMIN).merge(POLICIES, policy, &patch);
}

fn is_held(world: &World, server: &Server) -> bool {
    world.state(server).waits_with("correct or delete")
}

#[test]
#[ignore = "slow: make test-all"]
fn no_slip_harms_a_node_and_each_output_names_it() {
    in_virtual_time(async {
        let world = ready_cluster(2, |_| {}).await;
        for slip in SLIPS {
            make_and_revert(&world, &world.servers[0], 0, slip).await;
            assert_no_harm(&world);
        }
    });
}

#[test]
fn a_node_that_boots_during_a_slip_gets_its_vfs_back_until_the_policy_is_deleted() {
    in_virtual_time(async {
        let world = ready_cluster(2, |_| {}).await;
        let server = &world.servers[0];
        server.cut_power();
        // The empty spec is the last other one that the node has applied, and needs no drain now.
        let is_working = || world.state(server)["status"]["syncStatus"] == "InProgress";
        wait_for(&world, "the config daemon", is_working).await;
        select_nic(&world, POLICY, "ens11");
        assert_stays(&world, "the spec", || wanted_vfs(&world, server) == 4).await;
        assert!(is_held(&world, server));
        assert_eq!(server.truth().offered.values().sum::<u64>(), 4);

        world.api.writer(ADMIN).delete(POLICIES, POLICY, None);
        wait_for(&world, "an empty spec", || wanted_vfs(&world, server) == 0).await;
    });
}

#[test]
fn a_resource_that_was_never_offered_does_not_turn_a_slip_into_a_restoration() {
    in_virtual_time(async {
        let world = ready_cluster(1, |_| {}).await;
        let server = &world.servers[0];
        let mut rejected = world.api.read(POLICIES, POLICY).unwrap().as_ref().clone();
        rejected["metadata"] = json!({ "name": "rejected", "namespace": NAMESPACE });
        rejected["spec"]["resourceName"] = "a/b".into();
        rejected["spec"]["nicSelector"] = json!({ "pfNames": ["ens2"] });
        world.api.put_as(ADMIN, POLICIES, rejected);
        // The spec without the working policy becomes the last other one that the node has applied.
        for label in [json!("yes"), json!(null)] {
            let patch = json!({ "spec": { "nodeSelector": { "off": label } } });
            world.api.writer(ADMIN).merge(POLICIES, POLICY, &patch);
            sleep(minutes(10)).await;
        }
        let spec = world.state(server)["spec"].clone();
        assert_eq!(spec["interfaces"].as_array().unwrap().len(), 2);

        server.cut_power();
        let is_working = || world.state(server)["status"]["syncStatus"] == "InProgress";
        wait_for(&world, "the config daemon", is_working).await;
        select_nic(&world, POLICY, "ens11");
        assert_stays(&world, "the spec", || world.state(server)["spec"] == spec).await;
    });
}

#[test]
fn the_report_of_another_node_ends_the_hold() {
    in_virtual_time(async {
        let world = ready_cluster(2, |_| {}).await;
        let (held, other) = (&world.servers[0], &world.servers[1]);
        select_nic(&world, POLICY, "ens11");
        wait_for(&world, "the hold", || is_held(&world, held)).await;
        other.cut_power();
        other.change(|truth| "ens11".clone_into(&mut truth.nics[1].name));
        wait_for(&world, "the edit", || wanted_vfs(&world, held) == 0).await;
    });
}

#[test]
fn an_edit_that_keeps_the_spec_stores_the_new_version_of_its_policy() {
    in_virtual_time(async {
        let world = ready_cluster(1, |_| {}).await;
        let server = &world.servers[0];
        let origin = || world.state(server)["metadata"]["annotations"][SPEC_ORIGIN].clone();
        let generation = || world.state(server)["metadata"]["generation"].clone();
        let before = (origin(), generation());
        let patch = json!({ "spec": { "priority": 7 } });
        world.api.writer(ADMIN).merge(POLICIES, POLICY, &patch);
        wait_for(&world, "the new version", || origin() != before.0).await;
        assert_eq!(generation(), before.1);
        assert_no_harm(&world);
    });
}

#[test]
fn a_slip_does_not_delay_the_restoration_of_a_failed_node() {
    in_virtual_time(async {
        let world = ready_cluster(1, |_| {}).await;
        let server = &world.servers[0];
        act(&world, "override the policy", |_, intent| {
            let mut stronger = intent.policies[&0].clone();
            stronger.settings.mtu = Some(MAX_MTU + 500);
            intent.policies.insert(1, stronger);
        });
        wait_for(&world, "the drain", || is_drained(&world, server)).await;
        sleep(minutes(2)).await;
        select_nic(&world, "p1", "ens11");
        wait_for(&world, "the earlier settings", || is_rolled_out(&world)).await;
    });
}

#[test]
fn a_node_whose_vfs_need_a_held_drain_is_degraded_and_names_the_policy() {
    in_virtual_time(async {
        let world = ready_cluster(2, |intent| add_pool(intent, 0)).await;
        let server = &world.servers[0];
        request_eight_vfs(&world);
        sleep(minutes(1)).await;
        select_nic(&world, POLICY, "ens11");
        wait_for(&world, "the hold", || is_held(&world, server)).await;
        let patch = json!({ "spec": { "maxUnavailable": 1 } });
        world.api.writer(ADMIN).merge(POOLS, POOL, &patch);
        server.cut_power();
        wait_for(&world, "the failure", || world.state(server).is("Degraded")).await;
        let way_out = "correct or delete SriovNetworkNodePolicy p0: spec.nicSelector.pfNames";
        assert!(has_message(&world.state(server), "Degraded", way_out));

        select_nic(&world, POLICY, "ens1");
        wait_for(&world, "the correction", || is_rolled_out(&world)).await;
        assert_no_harm(&world);
    });
}
