//! The plan depends on the version of Kubernetes, which only a running cluster has.

use futures::FutureExt as _;
use http::{Request, Response};
use http_body_util::BodyExt as _;
use kube::client::Body;

use super::*;
use crate::api::annotations::DEVICE_ALLOCATION;

/// Returns a server with the objects of the recorded cluster, whose nodes use the DRA driver.
fn api_with_dra() -> FakeApi {
    let api = FakeApi::default();
    dump_with(|items| {
        let dra = json!({"metadata": {"annotations": {DEVICE_ALLOCATION: "dra"}}});
        each(items, "Node", &dra);
        each(items, "SriovNetworkPoolConfig", &dra);
        let gate = json!({"spec": {"featureGates": {"draPools": true}}});
        each(items, "SriovOperatorConfig", &gate);
        for item in items {
            let own = |plural: &str| format!("/apis/sriovnetwork.openshift.io/v1/{plural}");
            let collection = match item["kind"].as_str().unwrap() {
                "Node" => "/api/v1/nodes".to_owned(),
                "Deployment" => "/apis/apps/v1/deployments".to_owned(),
                "ConfigMap" => "/api/v1/configmaps".to_owned(),
                "SriovNetworkNodePolicy" => own(ResourceKind::NodePolicy.plural()),
                kind => own(&format!("{}s", kind.to_lowercase())),
            };
            api.writer("kubectl").create(&collection, item.clone());
        }
    })
    .unwrap();
    api
}

/// Returns the cluster of a server that has this minor version.
fn with_version(api: FakeApi, minor: &'static str) -> ConnectedCluster {
    let service = tower::service_fn(move |request: Request<Body>| {
        let api = api.clone();
        async move {
            let answer = match request.uri().path() {
                "/version" => json!({"major": "1", "minor": minor}),
                "/apis" => json!({"groups": []}),
                _ => {
                    let (parts, body) = api.serve(request).await?.into_parts();
                    let body = body.collect().await.unwrap().to_bytes();
                    return kube::Result::<_>::Ok(Response::from_parts(parts, Body::from(body)));
                }
            };
            Ok(Response::new(Body::from(answer.to_string().into_bytes())))
        }
        .boxed()
    });
    ConnectedCluster {
        client: kube::Client::new(service, "default"),
        namespace: NAMESPACE.to_owned(),
    }
}

#[tokio::test]
async fn vhost_net_moves_a_dra_node_to_the_device_plugin_from_kubernetes_1_37() {
    let command = command(&[]).unwrap();
    let given = command.source.given_settings();
    let kinds = std::collections::BTreeSet::from([ResourceKind::NodePolicy.as_str()]);
    for (minor, moves) in [("36", false), ("37", true), ("38+", true), ("", false)] {
        let cluster = with_version(api_with_dra(), minor);
        let state = Box::pin(live::read(&cluster, &given, &kinds, &[])).await;
        let edit = policy(&json!({"needVhostNet": true}));
        let plan = plan_of(state.unwrap(), &command, &[edit]).unwrap();
        for (part, text) in [
            ("nodes", "the node moves to the device plugin"),
            ("notes", "from Kubernetes 1.37"),
        ] {
            let has_text = plan[part].to_string().contains(text);
            assert_eq!(has_text, moves, "{minor}: {plan:#}");
        }
    }
}
