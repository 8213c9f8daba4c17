//! The plans that the README and the page about previews show. A dump has no pods, so the tests of
//! the other pages cannot generate them.

use std::ops::Range;

use super::*;

const README: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/README.md");
const PREVIEW: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/operate/preview.md");

/// Returns the position of the text in the first code block of this language.
fn find_block(page: &str, language: &str) -> Range<usize> {
    let fence = format!("```{language}\n");
    let start = page.find(&fence).unwrap() + fence.len();
    let length = page[start..].find("```").unwrap();
    start..start + length
}

/// Returns an API server on which each node with VFs has two pods with a VF, and one without.
fn api_with_pods() -> FakeApi {
    let api = FakeApi::default();
    let vf = json!({"openshift.io/fast_nics": "1"});
    let cpu = json!({"cpu": "1"});
    let pods = [
        ("training", "a", vf.clone()),
        ("training", "b", vf),
        ("web", "c", cpu),
    ];
    for node in ["worker-0", "worker-1"] {
        for (namespace, name, requests) in &pods {
            let metadata = json!({"name": format!("{name}-{node}"), "namespace": namespace});
            let container = json!({"resources": {"requests": requests}});
            let spec = json!({"nodeName": node, "containers": [container]});
            api.put("/api/v1/pods", json!({"metadata": metadata, "spec": spec}));
        }
    }
    api
}

/// Both pages show the plan for the same policy. The README leaves out the node without VFs.
#[tokio::test]
async fn the_pages_show_a_real_plan() {
    let preview = std::fs::read_to_string(PREVIEW).unwrap();
    let example = &preview[find_block(&preview, "yaml")];
    let example: Value = serde_saphyr::from_str(example).unwrap();
    let documents = [Document::new("policy.yaml", example)];
    let api = api_with_pods();
    let cluster = ConnectedCluster::fake(&api);
    for (path, has_new_node) in [(README, false), (PREVIEW, true)] {
        let is_shown = |it: &Value| has_new_node || it["metadata"]["name"] != "worker-2";
        let (_, state) = dump_with(|items| items.retain(is_shown)).unwrap();
        let draft = Draft::new(&command(&[]).unwrap().flags(), state, &documents).unwrap();
        let report = Box::pin(draft.with_pods(&FactReader::new(&cluster))).await;
        let plan = report.text(false).unwrap();
        assert!(plan.contains("evicted pods, which"), "{plan}");

        let mut page = std::fs::read_to_string(path).unwrap();
        let block = find_block(&page, "text");
        if std::env::var_os("GENERATE").is_some() {
            page.replace_range(block, &plan);
            std::fs::write(path, page).unwrap();
        } else {
            let shown = &page[block];
            assert_eq!(shown, plan, "{path} is outdated; run `make generate`");
        }
    }
}
