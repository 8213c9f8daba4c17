//! The warnings about the limits of operating systems, virtual machines and CNI plugins.

use serde_json::{Value, json};

use super::support::{TestObject, assert_allowed, assert_no_warnings, cluster_of, rules, world};
use crate::{
    rules::{
        model::{Cluster, installation::Installation},
        validate::ResourceKind::{self, IbNetwork, Network, NodePolicy, OvsNetwork, PoolConfig},
    },
    testing::{NAMESPACE, merged, node, node_state, policy_spec, reported_nic},
};

const UBUNTU: &str = "Ubuntu 24.04.2 LTS";
const COREOS: &str = "Red Hat Enterprise Linux CoreOS 417.94";
const CLOUD_NETWORK: &str = "openstack/NetworkID:1";

/// Returns a cluster with the equal nodes `a` and `b`, and these objects.
fn cluster(os_image: &str, nic: &Value, stored: &[&TestObject]) -> Cluster {
    let mut objects: Vec<Value> = stored.iter().map(|it| it.object.clone()).collect();
    for name in ["a", "b"] {
        let system = json!({"status": {"nodeInfo": {"osImage": os_image}}});
        let status = json!({"interfaces": [reported_nic(nic)]});
        objects.push(merged(node(name, &json!({"name": name})), &system));
        objects.push(node_state(NAMESPACE, name, &json!({}), &status));
    }
    let mut cluster = cluster_of(&objects);
    cluster.set_nic_ids(world().nic_ids().clone());
    cluster
}

fn policy(patch: &Value) -> TestObject {
    TestObject::create(NodePolicy, "fast", policy_spec("ens1f0", patch))
}

fn network(kind: ResourceKind, patch: &Value) -> TestObject {
    TestObject::create(kind, "net", merged(json!({"resourceName": "fast"}), patch))
}

/// Fails unless the object is allowed with this warning. An empty text means no warning.
#[track_caller]
fn assert_warning(object: &TestObject, cluster: &Cluster, warning: &str) {
    let validation = object.validation(cluster, &rules());
    if warning.is_empty() {
        assert_allowed(&validation, &[]);
        assert_no_warnings(&validation);
    } else {
        assert_allowed(&validation, &[warning]);
    }
}

#[test]
fn the_first_vfio_policy_names_the_limit_of_the_operating_system() {
    let vfio = policy(&json!({"deviceType": "vfio-pci"}));
    for (os_image, warning) in [
        (UBUNTU, "reboot in a loop: a (Ubuntu) and 1 more"),
        (
            "Debian GNU/Linux 12 (bookworm)",
            "first add the kernel arguments iommu=pt",
        ),
        ("openSUSE Leap 15.6", "a (SUSE)"),
        ("Talos (v1.9.0)", "cannot work on a (Talos)"),
        (COREOS, ""),
        ("", ""),
    ] {
        assert_warning(&vfio, &cluster(os_image, &json!({}), &[]), warning);
    }
}

#[test]
fn a_node_that_needs_no_new_kernel_argument_gets_no_warning() {
    let plain = json!({});
    assert_warning(&policy(&plain), &cluster(UBUNTU, &plain, &[]), "");
    let vfio = policy(&json!({"deviceType": "vfio-pci", "numVfs": 1}));
    assert_warning(&vfio, &cluster(UBUNTU, &plain, &[&vfio]), "");
    let of_machine = json!({"netFilter": CLOUD_NETWORK});
    assert_warning(&vfio, &cluster(UBUNTU, &of_machine, &[]), "");
    let on_one = policy(&json!({"deviceType": "vfio-pci", "nodeSelector": {"name": "a"}}));
    assert_warning(
        &vfio,
        &cluster(UBUNTU, &plain, &[&on_one]),
        "loop: b (Ubuntu)",
    );
}

#[test]
fn each_change_of_the_rdma_mode_names_its_kernel_argument() {
    for (old, new, warning) in [
        (None, Some("exclusive"), "netns_mode=0"),
        (Some("exclusive"), Some("shared"), "netns_mode=1"),
        (Some("shared"), None, "first remove the kernel argument"),
    ] {
        let spec =
            |mode: Option<&str>| merged(json!({"maxUnavailable": 1}), &json!({"rdmaMode": mode}));
        let pool = TestObject::update(PoolConfig, "pool", spec(old), spec(new));
        assert_warning(&pool, &cluster(UBUNTU, &json!({}), &[]), warning);
        assert_warning(&pool, &cluster(COREOS, &json!({}), &[]), "");
    }
}

#[test]
fn only_the_nodes_with_dash_that_get_systemd_mode_are_named() {
    let systemd = json!({"configurationMode": "systemd"});
    let on = |node: &str| {
        merged(
            systemd.clone(),
            &json!({"configDaemonNodeSelector": {"name": node}}),
        )
    };
    for (os_image, old, named) in [
        (UBUNTU, json!({}), Some("a (Ubuntu)")),
        ("Debian GNU/Linux 12", on("b"), Some("a (Debian)")),
        (UBUNTU, on("a"), None),
        (COREOS, json!({}), None),
    ] {
        let config = TestObject::update(ResourceKind::OperatorConfig, "default", old, on("a"));
        let validation = config.validation(&cluster(os_image, &json!({}), &[]), &rules());
        let warnings = validation.warnings();
        let warning = warnings.iter().find(|it| it.contains("kargs.sh"));
        assert_eq!(warning.and_then(|it| it.rsplit(": ").next()), named);
    }
}

#[test]
fn an_mtu_is_checked_if_a_request_sets_or_changes_it() {
    let cluster = cluster(COREOS, &json!({}), &[]);
    let spec =
        |mtu: u32, num_vfs: u8| policy_spec("ens1f0", &json!({"mtu": mtu, "numVfs": num_vfs}));
    let update = |old, new| TestObject::update(NodePolicy, "fast", spec(old, 2), spec(new, 4));
    for denied in [
        policy(&json!({"mtu": 90_000})),
        update(9000, 65_536),
        update(90_000, 80_000),
        network(OvsNetwork, &json!({"mtu": 90_000})),
    ] {
        let message = denied.validation(&cluster, &rules()).status_message();
        assert!(message.starts_with("spec.mtu: ") && message.contains("must be at most 65535"));
    }
    for (old, new, warning) in [
        (9000, 65_535, ""),
        (90_000, 90_000, ""),
        (9000, 68, ""),
        (9000, 67, "at least 68"),
    ] {
        assert_warning(&update(old, new), &cluster, warning);
    }
}

#[test]
fn the_kind_of_a_network_must_fit_the_devices() {
    let plain = json!({});
    let ethernet = json!({"linkType": "ETH"});
    let infiniband = json!({"linkType": "IB"});
    let switchdev = json!({"eSwitchMode": "switchdev"});
    let of_machine = json!({"netFilter": CLOUD_NETWORK});
    for (kind, nic, patch, warning) in [
        (Network, &ethernet, &plain, ""),
        (Network, &ethernet, &infiniband, "use a SriovIBNetwork"),
        (Network, &infiniband, &plain, "use a SriovIBNetwork"),
        (Network, &infiniband, &ethernet, ""),
        (Network, &of_machine, &plain, "host-device"),
        (IbNetwork, &ethernet, &plain, "use a SriovNetwork"),
        (IbNetwork, &ethernet, &infiniband, ""),
        (IbNetwork, &plain, &plain, ""),
        (OvsNetwork, &ethernet, &plain, "eSwitchMode: switchdev"),
        (OvsNetwork, &ethernet, &switchdev, ""),
    ] {
        let cluster = cluster(COREOS, nic, &[&policy(patch)]);
        assert_warning(&network(kind, &plain), &cluster, warning);
    }
}

#[test]
fn only_an_old_infiniband_plugin_refuses_vfio() {
    let vfio = policy(&json!({"linkType": "IB", "deviceType": "vfio-pci"}));
    let mut cluster = cluster(COREOS, &json!({}), &[&vfio]);
    for (image, warning) in [
        ("", "images.ibSriovCni"),
        ("example.com:5000/cni:v1.3.0@sha256:0a", "images.ibSriovCni"),
        ("cni:v1.2.1", "images.ibSriovCni"),
        ("cni:v1.10.0", ""),
        ("cni:latest", ""),
        ("cni@sha256:0a", ""),
    ] {
        cluster.set_installation(Installation {
            infiniband_cni_image: image.into(),
            ..Installation::default()
        });
        assert_warning(&network(IbNetwork, &json!({})), &cluster, warning);
    }
}

#[test]
fn the_rdma_plugin_must_fit_the_mode_of_the_pool() {
    let rdma = r#"{"type": "tuning"}, {"type": "rdma"}"#;
    for (mode, is_rdma, plugins, warning) in [
        (Some("exclusive"), true, "", "pods get no RDMA device"),
        (Some("exclusive"), true, rdma, ""),
        (Some("exclusive"), false, "", ""),
        (Some("shared"), true, rdma, "the plugin rdma fails"),
        (None, true, rdma, ""),
    ] {
        let spec = json!({"nodeSelector": {}, "rdmaMode": mode});
        let pool = TestObject::create(PoolConfig, "pool", spec);
        let policy = policy(&json!({"isRdma": is_rdma}));
        let network = network(Network, &json!({"metaPlugins": plugins}));
        assert_warning(
            &network,
            &cluster(COREOS, &json!({}), &[&pool, &policy]),
            warning,
        );
    }
}

#[test]
fn host_local_fits_only_one_node() {
    let network = network(Network, &json!({"ipam": r#"{"type": "host-local"}"#}));
    for (selector, warning) in [(json!({}), "same addresses"), (json!({"name": "a"}), "")] {
        let policy = policy(&json!({"nodeSelector": selector}));
        assert_warning(&network, &cluster(COREOS, &json!({}), &[&policy]), warning);
    }
}
