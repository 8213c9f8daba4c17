//! Compares the hashes that the controllers compute themselves with those of release 0.8.0.
//! `rules::rollout::tests` has the hashes of the rules.

use serde_json::{Value, json};

use super::script::{POOL, add_pool, ready_cluster_on};
use crate::{
    base::fingerprint::stable_hash,
    testing::{
        released_hashes,
        simulation::{
            actors::operator::Platform,
            objects::{CONFIGS, ObjectFields},
            seeds::cluster::in_virtual_time,
        },
    },
};

const CRDS: &str = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const DEVICE_CLASSES: &str = "/apis/resource.k8s.io/v1/deviceclasses";

#[test]
fn the_installation_and_a_device_class_keep_their_hashes() {
    in_virtual_time(async {
        let platform = Platform {
            has_dra: true,
            ..Platform::default()
        };
        let world = ready_cluster_on(platform, 1, |intent| {
            add_pool(intent, 1);
            intent.pools.get_mut(POOL).unwrap().uses_dra = true;
        })
        .await;

        let uids = [
            (CONFIGS, "default"),
            (CRDS, "sriovnetworknodepolicies.sriovnetwork.openshift.io"),
            (CRDS, "sriovnetworkpoolconfigs.sriovnetwork.openshift.io"),
        ]
        .map(|(collection, name)| world.api.read(collection, name).unwrap().uid().to_owned());
        let state = world.state(&world.servers[0]);
        let origin = state.annotation("sriovnetwork.openshift.io/spec-origin");
        let origin: Value = origin.parse().unwrap();
        let installation = stable_hash(&uids.concat());
        assert_eq!(origin["selectedBy"]["installation"], installation);

        let mut classes = world.api.list(DEVICE_CLASSES).into_iter();
        let class = classes.find(|it| it.name().contains("fast")).unwrap();
        let hash = class.annotation("sriovnetwork.openshift.io/applied-hash");
        let computed = json!({ "name": class.name(), "appliedHash": hash });
        let stored = released_hashes("deviceClass");
        assert!(computed == stored, "deviceClass now gives {computed}");
    });
}
