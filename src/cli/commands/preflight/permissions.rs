//! Asks the API server if the user may install the chart.

use futures::future::join_all;
use k8s_openapi::api::authorization::v1::{
    ResourceAttributes, SelfSubjectAccessReview, SelfSubjectAccessReviewSpec,
};
use kube::{Api, api::PostParams};

use crate::{
    api::GROUP,
    cli::input::cluster::{ConnectedCluster, Readable},
    k8s::call::call,
};

const RBAC: &str = "rbac.authorization.k8s.io";
const ADMISSION: &str = "admissionregistration.k8s.io";
const FLOW_CONTROL: &str = "flowcontrol.apiserver.k8s.io";

/// A verb, an API group and a resource.
type Permission = (&'static str, &'static str, &'static str);

/// The permissions for the objects of the chart without a namespace.
pub(super) const IN_CLUSTER: [Permission; 9] = [
    (
        "create",
        "apiextensions.k8s.io",
        "customresourcedefinitions",
    ),
    ("create", RBAC, "clusterroles"),
    ("create", RBAC, "clusterrolebindings"),
    // Without these verbs, a user can grant only the permissions that the user has.
    ("escalate", RBAC, "clusterroles"),
    ("bind", RBAC, "clusterroles"),
    ("create", ADMISSION, "validatingadmissionpolicies"),
    ("create", ADMISSION, "validatingadmissionpolicybindings"),
    ("create", FLOW_CONTROL, "flowschemas"),
    ("create", FLOW_CONTROL, "prioritylevelconfigurations"),
];

/// The permissions in the namespace of the operator.
pub(super) const IN_NAMESPACE: [Permission; 9] = [
    ("create", "", "configmaps"),
    // Helm stores a release in a Secret.
    ("create", "", "secrets"),
    ("create", "", "serviceaccounts"),
    ("create", "apps", "deployments"),
    ("create", "networking.k8s.io", "networkpolicies"),
    ("create", "policy", "poddisruptionbudgets"),
    ("create", RBAC, "roles"),
    ("create", RBAC, "rolebindings"),
    ("create", GROUP, "sriovoperatorconfigs"),
];

/// Returns the permissions that the user lacks, such as `create clusterroles`.
pub(super) async fn find_missing(
    cluster: &ConnectedCluster,
    has_namespace: bool,
) -> Readable<Vec<String>> {
    let api = Api::<SelfSubjectAccessReview>::all(cluster.client.clone());
    let namespace = (!has_namespace).then_some(("create", "", "namespaces"));
    let in_cluster = namespace.into_iter().chain(IN_CLUSTER).map(|it| (it, None));
    let in_namespace = IN_NAMESPACE.map(|it| (it, Some(cluster.namespace.clone())));
    let reviews = in_cluster
        .chain(in_namespace)
        .map(|((verb, group, resource), namespace)| {
            let review = SelfSubjectAccessReview {
                spec: SelfSubjectAccessReviewSpec {
                    resource_attributes: Some(ResourceAttributes {
                        verb: Some(verb.to_owned()),
                        group: Some(group.to_owned()),
                        resource: Some(resource.to_owned()),
                        namespace,
                        ..ResourceAttributes::default()
                    }),
                    ..SelfSubjectAccessReviewSpec::default()
                },
                ..SelfSubjectAccessReview::default()
            };
            let api = &api;
            async move {
                let answer = call(
                    "review",
                    "a permission",
                    api.create(&PostParams::default(), &review),
                )
                .await;
                let is_allowed =
                    answer.map(|answer| answer.status.is_some_and(|status| status.allowed));
                is_allowed.map(|is_allowed| (!is_allowed).then(|| format!("{verb} {resource}")))
            }
        });
    let missing = join_all(reviews).await.into_iter();
    Readable::with_permission(
        "create selfsubjectaccessreviews",
        missing.filter_map(Result::transpose).collect(),
    )
}
