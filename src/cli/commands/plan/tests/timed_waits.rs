//! The changes that come without a user, when a wait ends.

use super::{
    harm::{report, words},
    *,
};

#[test]
fn the_drain_after_the_rename_of_a_nic_is_announced_until_the_policy_has_the_name() {
    crate::base::time::set_now("2027-01-01T00:02:00Z".parse().unwrap());
    let rename = |items: &mut Vec<Value>| {
        let is_state = |it: &&mut Value| {
            it["kind"] == "SriovNetworkNodeState" && it["metadata"]["name"] == "worker-1"
        };
        let state = items.iter_mut().find(is_state).unwrap();
        state["status"]["interfaces"][0]["name"] = "ens4f0".into();
        state["metadata"]["managedFields"] =
            json!([{"manager": "daemon", "subresource": "status", "time": "2027-01-01T00:01:00Z"}]);
    };
    let text = words(&report(rename, &[], &[]));
    for said in [
        "worker-1: ens1f0 is now ens4f0",
        "2027-01-01T00:06:00Z",
        "1 drain",
        "8 -> 8 VFs",
    ] {
        assert!(text.contains(said), "{said} in {text}");
    }
    let both = policy(&json!({"nicSelector": {"pfNames": ["ens1f0", "ens4f0"]}}));
    let text = words(&report(rename, &[], &[both]));
    assert!(
        text.contains("0 drain") && !text.contains("is now"),
        "{text}"
    );
}
