use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};

use super::{
    maps::RESTARTS,
    writes::{MAX_BYTES, MAX_NODE_BYTES, SMALL_BYTES, SPARE_MAPS, TERSE_FROM},
    *,
};
use crate::rules::render::plugin_volume::{PLUGIN_MAPS, PluginVolume};

fn map(data: &[(&str, &str)], restarts: &str) -> ConfigMap {
    let data: BTreeMap<&str, &str> = data.iter().copied().collect();
    serde_json::from_value(json!({
        "metadata": {"name": PLUGIN_MAPS[0], "uid": "u", "annotations": {RESTARTS: restarts}},
        "data": data,
    }))
    .unwrap()
}

fn put(node: &str, text: &str, restart: bool) -> PluginEdit {
    PluginEdit::put(node, text.into(), "t".into(), restart)
}

fn put_bytes(node: &str, bytes: usize) -> PluginEdit {
    PluginEdit::put(node, "x".repeat(bytes), "x".repeat(bytes), false)
}

/// Returns the patch of a cluster with one ConfigMap, and the nodes that are left out.
fn patch_first(current: Option<&ConfigMap>, edits: &[PluginEdit]) -> (Value, Value) {
    let writes = PluginWrites::new(&PluginMaps::new(current), edits, PluginVolume::Fixed);
    let body = writes.patches.first().map(|patch| patch.body("owner"));
    (json!(body), json!(writes.left_out))
}

/// Applies the edits like the API server. After each write, a new pod must find the old or the new
/// key of each node, and a pod with the old volume must still find a key.
fn apply(objects: &mut BTreeMap<usize, ConfigMap>, edits: &[PluginEdit]) {
    let before = objects.clone();
    let before = PluginMaps::new(before.values());
    let writes = PluginWrites::new(&before, edits, PluginVolume::Extended);
    assert!(writes.left_out.is_empty(), "{:?}", writes.left_out);
    let written: BTreeMap<&str, &str> = writes
        .patches
        .iter()
        .flat_map(|patch| &patch.data)
        .filter_map(|(node, text)| Some((*node, (*text)?)))
        .collect();
    for patch in &writes.patches {
        let mut object = json!(objects.get(&patch.index));
        json_patch::merge(&mut object, &patch.body("owner"));
        objects.insert(patch.index, serde_json::from_value(object).unwrap());
        assert!(PluginMap(&objects[&patch.index]).size() <= MAX_BYTES);
        let now = PluginMaps::new(objects.values());
        for node in before.nodes() {
            let text = now.get(node).unwrap();
            assert!(
                before.get(node) == Some(text) || written[node] == text,
                "{node}"
            );
            let had_key = before.at(0).unwrap().get(node).is_some();
            assert_eq!(now.at(0).unwrap().get(node).is_some(), had_key, "{node}");
        }
    }
}

#[test]
fn edits_share_a_patch() {
    let edits = [
        put("a", "2", true),
        PluginEdit::remove("b"),
        PluginEdit::remove("c"),
        put("d", "1", false),
    ];
    let (patch, _) = patch_first(Some(&map(&[("a", "1"), ("b", "1")], "b")), &edits);
    assert_eq!(patch["data"], json!({"a": "2", "b": null, "d": "1"}));
    assert_eq!(patch["metadata"]["annotations"][RESTARTS], "a");
    let restarted = [PluginEdit::restarted("a")];
    let (done, _) = patch_first(Some(&map(&[], "a,b")), &restarted);
    assert_eq!(done["metadata"]["annotations"][RESTARTS], "b");
    assert!(patch_first(Some(&map(&[], "b")), &restarted).0.is_null());
    assert!(patch_first(None, &[PluginEdit::remove("a")]).0.is_null());
}

#[test]
fn a_large_map_has_short_values_and_a_full_one_omits_nodes() {
    let half = map(&[("a", &"x".repeat(TERSE_FROM))], "");
    let (patch, _) = patch_first(Some(&half), &[put("b", "full", false)]);
    assert_eq!(patch["data"], json!({"b": "t"}));
    let full = map(&[("a", &"x".repeat(MAX_BYTES))], "");
    let edits = [put("b", "full", true), put("a", "less", false)];
    let (patch, left_out) = patch_first(Some(&full), &edits);
    assert_eq!(left_out, json!(["b"]));
    assert_eq!(patch["data"], json!({"a": "t"}));
    assert_eq!(patch["metadata"]["annotations"], json!({RESTARTS: null}));
}

#[test]
fn one_node_cannot_fill_the_map() {
    let edits = [put_bytes("a", MAX_NODE_BYTES + 1), put("b", "1", false)];
    let (patch, left_out) = patch_first(None, &edits);
    assert_eq!(left_out, json!(["a"]));
    assert_eq!(patch["data"], json!({"b": "1"}));
}

#[test]
fn a_large_node_gets_the_short_format() {
    let edits = [put("a", &"x".repeat(MAX_NODE_BYTES + 1), false)];
    assert_eq!(patch_first(None, &edits).0["data"], json!({"a": "t"}));
}

#[test]
fn two_resources_on_each_of_five_thousand_nodes_fit() {
    // The lengths of two resources that are chosen by the names of their physical functions.
    let edits: Vec<PluginEdit> = (0..5_000)
        .map(|number| format!("node-{number:05}"))
        .map(|node| PluginEdit::put(&node, "x".repeat(244), "x".repeat(134), false))
        .collect();
    let writes = PluginWrites::new(&PluginMaps::default(), &edits, PluginVolume::Extensible);
    assert_eq!(writes.patches[0].data.len(), 5_000);
    assert!(writes.left_out.is_empty() && !writes.needs_further_maps());
}

/// Returns the index of the ConfigMap to which a longer key of the node `a` goes. The key is in the
/// ConfigMap `own`, and `sizes` has the bytes of the other keys in each ConfigMap.
fn place_of_longer_key(own: usize, sizes: &[usize]) -> usize {
    let objects = sizes.iter().enumerate().map(|(index, size)| {
        let (name, other) = (PLUGIN_MAPS[index], "x".repeat(*size));
        let keys = [(name, &*other), ("a", "")];
        let mut object = map(&keys[..=usize::from(index == own)], "");
        object.metadata.name = Some(name.to_owned());
        object
    });
    let objects: Vec<ConfigMap> = objects.collect();
    let edits = [put_bytes("a", 100)];
    let writes = PluginWrites::new(&PluginMaps::new(&objects), &edits, PluginVolume::Extended);
    writes.patches[0].index
}

#[test]
fn a_key_that_must_move_prefers_a_small_map_but_takes_no_spare_one() {
    let (full, large) = (MAX_BYTES, SMALL_BYTES);
    assert_eq!(place_of_longer_key(0, &[large, 0]), 0);
    assert_eq!(place_of_longer_key(1, &[full, large, 0]), 1);
    assert_eq!(place_of_longer_key(0, &[full, large, large / 2]), 2);
    assert_eq!(place_of_longer_key(2, &[full, 0, full, large]), 4);

    let usual = PLUGIN_MAPS.len() - SPARE_MAPS;
    let mut sizes = vec![large; usual];
    sizes[0] = full;
    assert_eq!(place_of_longer_key(0, &sizes), 1);
    sizes[1] = 2 * large;
    assert_eq!(place_of_longer_key(0, &sizes), 2);
    assert_eq!(place_of_longer_key(0, &vec![full; usual]), usual);
}

#[test]
#[ignore = "slow: make test-all"]
fn a_growing_cluster_has_each_key_after_each_write() {
    grow(10_000, 12);
}

#[test]
#[ignore = "slow: make test-all"]
fn half_as_many_nodes_can_grow_to_twice_the_resources() {
    grow(5_000, 24);
}

/// Gives each node one resource after the other. To save time, 250 large keys stand for the real
/// nodes.
fn grow(real_nodes: usize, most_resources: usize) {
    let nodes: Vec<String> = (0..250).map(|number| format!("node-{number}")).collect();
    let mut objects = BTreeMap::new();
    for resources in 0..=most_resources {
        let bytes = real_nodes / nodes.len() * (45 + 100 * resources);
        let edits: Vec<PluginEdit> = nodes.iter().map(|node| put_bytes(node, bytes)).collect();
        for batch in edits.chunks(8) {
            apply(&mut objects, batch);
        }
        let maps = PluginMaps::new(objects.values());
        assert!(
            nodes
                .iter()
                .all(|node| maps.get(node).unwrap().len() == bytes)
        );
    }
}

#[test]
fn a_moved_node_keeps_its_restart_and_leaves_all_maps_with_its_removal() {
    let full = map(&[("a", ""), ("b", &"x".repeat(MAX_BYTES - 2))], "");
    let mut objects = BTreeMap::from([(0, full)]);
    apply(&mut objects, &[put("a", "full", true)]);
    let maps = PluginMaps::new(objects.values());
    assert_eq!(maps.get("a"), Some("t"));
    assert_eq!(maps.name_of("a"), "device-plugin-config-1");
    assert!(maps.is_restart_due("a"));
    let removal = [PluginEdit::remove("a")];
    let patches = PluginWrites::new(&maps, &removal, PluginVolume::Extended).patches;
    let removed: Vec<Value> = patches
        .iter()
        .map(|it| json!([it.index, it.data]))
        .collect();
    assert_eq!(json!(removed), json!([[0, {"a": null}], [1, {"a": null}]]));
    assert!(patches[1].restarts.is_empty());
}

#[test]
fn an_uncovered_key_counts_as_lost_if_it_lacks_a_resource() {
    let single = map(&[("a", r#"{"resourceName":"one"}"#)], "");
    let mut marked = json!(single);
    json_patch::merge(
        &mut marked,
        &PluginPatch::mark(&PluginMaps::new([&single])).body("owner"),
    );
    let marked: ConfigMap = serde_json::from_value(marked).unwrap();
    for (first, node, resource, is_lost) in [
        (&marked, "a", "one", false),
        (&marked, "a", "two", true),
        (&single, "a", "two", false),
        (&single, "b", "one", true),
    ] {
        let maps = PluginMaps::new([first]);
        assert_eq!(maps.has_lost_key(node, [resource].into_iter()), is_lost);
    }
}

#[test]
fn each_lack_of_room_has_its_cause() {
    let full = PLUGIN_MAPS.map(|name| {
        let mut object = map(&[(name, &"x".repeat(MAX_BYTES))], "");
        object.metadata.name = Some(name.to_owned());
        object
    });
    for (count, bytes, volume, cause) in [
        (1, 1, PluginVolume::Extensible, "none"),
        (15, 1, PluginVolume::Extended, "none"),
        (16, 1, PluginVolume::Extended, "are full"),
        (1, 1, PluginVolume::Fixed, "copied template"),
        (
            0,
            MAX_NODE_BYTES + 1,
            PluginVolume::Extensible,
            "50,000 bytes",
        ),
    ] {
        let maps = PluginMaps::new(&full[..count]);
        let found = find_lack_of_room(&maps, &put_bytes("a", bytes), volume);
        assert!(found.unwrap_or("none").contains(cause), "{found:?}");
    }
}

#[test]
fn the_nodes_that_differ_are_returned() {
    let before = map(&[("a", "1"), ("b", "1"), ("c", "1")], "c");
    let after = map(&[("a", "1"), ("b", "2"), ("d", "1")], "");
    let before = Some(PluginMap(&before));
    let after = Some(PluginMap(&after));
    assert_eq!(changed_nodes(before, after), ["b", "c", "d"].map(Box::from));
    assert_eq!(changed_nodes(before, None).len(), 3);
    assert!(changed_nodes(before, before).is_empty());
}

#[test]
fn no_key_goes_into_a_foreign_config_map() {
    let mut foreign = map(&[], "");
    let edits = [put_bytes("b", 100)];
    let mut maps = PluginMaps::default();
    maps.add_foreign(&foreign);
    let writes = PluginWrites::new(&maps, &edits, PluginVolume::Extended);
    assert!(writes.patches.is_empty(), "{writes:?}");
    let refusal = find_lack_of_room(&maps, &edits[0], PluginVolume::Extensible);
    assert!(refusal.unwrap().contains("not managed by this operator"));

    let full = map(&[("a", &"x".repeat(MAX_BYTES))], "");
    foreign.metadata.name = Some(PLUGIN_MAPS[1].to_owned());
    let mut maps = PluginMaps::new([&full]);
    maps.add_foreign(&foreign);
    let writes = PluginWrites::new(&maps, &edits, PluginVolume::Extended);
    let names: Vec<&str> = writes.patches.iter().map(PluginPatch::name).collect();
    assert_eq!(names, [PLUGIN_MAPS[2]]);
    assert_eq!(maps.foreign(), [PLUGIN_MAPS[1]]);
}
