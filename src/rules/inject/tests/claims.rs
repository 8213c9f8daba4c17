//! Pods that get VFs from claims.

use super::*;
use crate::{
    rules::{model::pod_claims::ClaimSource, node::dra::ClaimObjects},
    testing::claims::{GPU, claim, objects, request, request_of, template},
};

const FOO: &str = "example.com/foo";

/// Creates a pod with claims. A name that starts with `claim` is that of a claim, and each other
/// name that of a template.
fn claiming(networks: &str, names: &[&str]) -> Value {
    let entries = names.iter().map(|name| {
        if name.starts_with("claim") {
            json!({"name": "n", "resourceClaimName": name})
        } else {
            json!({"name": "n", "resourceClaimTemplateName": name})
        }
    });
    let mut pod = pod(networks);
    pod["spec"]["resourceClaims"] = entries.collect();
    pod
}

fn cluster() -> ClaimObjects {
    let mut others = request("x", 1);
    let expression = &mut others["exactly"]["selectors"][0]["cel"]["expression"];
    *expression = expression.as_str().unwrap().replace("==", "!=").into();
    let options = [FOO, "x"].map(|resource| request(resource, 1)["exactly"].take());
    let mut all = objects(&[
        template("others", &[others]),
        template(
            "either",
            &[json!({"name": "vf", "firstAvailable": options})],
        ),
        template("foo", &[request(FOO, 1)]),
        template("any", &[request("", 1)]),
        template("gpu", &[request_of(GPU)]),
        template("classless", &[request_of("secret")]),
        claim("claim-foo", &[request(FOO, 1)]),
        claim("claim-gpu", &[request_of(GPU)]),
    ]);
    let missing = ClaimSource::Template("missing".to_owned());
    all.claims.insert(("default".to_owned(), missing), None);
    all.classes.insert("secret".to_owned(), None);
    all
}

fn ask(world: &World, pod: &Value, claims: KnownClaims<'_>) -> Result<Injection, NeededClaims> {
    let object = pod.to_string();
    let Ok(review) = PodReview::new(world.namespace, &object) else {
        panic!("{pod} is malformed");
    };
    let nads = KnownNads::listed(&world.nads, &world.nads);
    let switches = &world.control_switches;
    decide_with_claims(&review, nads, claims, switches, MULTUS_NAMESPACE)
}

#[test]
fn claims_are_read_only_if_a_network_lacks_a_device() {
    let world = World::new();
    let mut requesting = claiming("foo", &["foo"]);
    requesting["spec"]["containers"][0]["resources"] = json!({"limits": {FOO: "1"}});
    for pod in [
        pod("foo"),
        claiming("foo", &[]),
        claiming("foo", &["../secrets"]),
        claiming("plain", &["foo"]),
        claiming("", &["foo"]),
        requesting,
    ] {
        let injection = ask(&world, &pod, KnownClaims::Unread);
        assert_eq!(injection, Ok(world.decide(&pod)), "{pod}");
    }
    let needed = NeededClaims {
        namespace: "default".to_owned(),
        sources: vec![ClaimSource::Template("foo".to_owned())],
    };
    let pod = claiming("foo", &["foo"]);
    assert_eq!(ask(&world, &pod, KnownClaims::Unread), Err(needed));
}

#[test]
fn a_pod_gets_only_the_devices_that_its_claims_lack() {
    let cluster = cluster();
    let claims = KnownClaims::Read(&cluster);
    for world in [World::new(), World::new().honoring()] {
        for (networks, names, added, warning) in [
            ("foo", &["foo"][..], None, ""),
            ("foo", &["any"], None, ""),
            ("foo", &["foo", "missing"], None, ""),
            ("foo,foo", &["foo"], Some("1"), ""),
            ("foo,foo", &["foo", "foo"], None, ""),
            ("foo", &["gpu", "claim-gpu"], Some("1"), ""),
            ("foo,foo", &["claim-foo"; 2], Some("1"), "Multus may not"),
            ("foo,bar", &["any"], Some("1"), "several resources"),
            ("foo", &["others"], Some("1"), "several resources"),
            ("foo", &["either"], Some("1"), "several resources"),
            ("foo", &["missing"], Some("1"), "missing does not exist"),
            ("foo", &["classless"], Some("1"), "a DeviceClass of"),
            ("foo", &["unread"], Some("1"), "could not be read"),
        ] {
            let pod = claiming(networks, names);
            let Ok(Injection::Patched { patch, warnings }) = ask(&world, &pod, claims) else {
                panic!("{pod} is not patched");
            };
            let pod = patched(&pod, &patch);
            let warnings = warnings.join("\n");
            assert_eq!(limits(&pod)[FOO].as_str(), added, "{pod}");
            assert!(pod["spec"]["volumes"].is_array(), "{pod}");
            assert_eq!(warnings.is_empty(), warning.is_empty(), "{warnings}");
            assert!(warnings.contains(warning), "{warnings}");
            assert!(!warnings.contains("secret"), "{warnings}");
            let again = ask(&world, &pod, claims);
            assert!(matches!(again, Ok(Injection::Unchanged { .. })), "{pod}");
        }
    }
}
