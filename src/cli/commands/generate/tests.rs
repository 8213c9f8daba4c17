//! Generates objects for clusters that consist of plain data.

use clap::Parser;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;
use crate::{
    cli::{
        input::{cluster::Readable, files::input},
        preview::state::ClusterState,
    },
    testing::{custom_resource_in, node_state, read_recording},
};

const FAST: &str = "--nic enp1s0 --vfs 4 --subnet 192.0.2.0/24";

#[derive(Parser)]
struct Flags {
    #[command(flatten)]
    request: NetworkRequest,
}

fn parse(flags: &str) -> Result<NetworkRequest, clap::Error> {
    Ok(Flags::try_parse_from(["generate"].into_iter().chain(flags.split(' ')))?.request)
}

fn settings() -> crate::settings::Settings {
    operator_settings::assume("sriov", &GivenSettings(Vec::new())).unwrap()
}

fn custom(kind: &str, name: &str, spec: &Value) -> Value {
    custom_resource_in("sriov", kind, name, spec.clone())
}

/// Returns an Intel NIC with the name `enp1s0`, and with these changes.
fn nic(changes: &Value) -> Value {
    let mut nic = json!({
        "name": "enp1s0", "pciAddress": "0000:01:00.0", "vendor": "8086", "deviceID": "10c9", "totalvfs": 7, "linkType": "ETH",
    });
    json_patch::merge(&mut nic, changes);
    nic
}

fn connectx(link_type: &str) -> Value {
    nic(&json!({"vendor": "15b3", "deviceID": "1017", "linkType": link_type}))
}

fn node(name: &str) -> Value {
    let labels = json!({"kubernetes.io/hostname": format!("host-{name}"), "kubernetes.io/os": "linux", "rack": "1"});
    json!({"kind": "Node", "metadata": {"name": name, "labels": labels}, "spec": {"providerID": "openstack:///1"}})
}

/// Returns a cluster whose nodes `a`, `b` and so on have these lists of NICs. It has Whereabouts
/// only if it has several nodes.
fn cluster(nodes: &[Value], more: &[Value]) -> KnownCluster {
    let mut known = KnownCluster::new(ClusterState::new(settings()));
    known.has_whereabouts = Some(nodes.len() > 1);
    let data = json!({"a": "8086 10c9 10ca", "b": "15b3 1017 1018"});
    known.insert(&json!({"kind": "ConfigMap", "metadata": {"name": "supported-nic-ids", "namespace": "sriov"}, "data": data}));
    for (name, nics) in ["a", "b", "c"].into_iter().zip(nodes) {
        let status = json!({"interfaces": nics, "syncStatus": "Succeeded"});
        known.insert(&node(name));
        known.insert(&node_state("sriov", name, &json!({}), &status));
    }
    for object in more {
        known.insert(object);
    }
    known
}

/// Returns a cluster whose nodes have one NIC each.
fn with(nics: &[Value]) -> KnownCluster {
    cluster(
        &nics.iter().map(|nic| json!([nic])).collect::<Vec<_>>(),
        &[],
    )
}

fn plain() -> Value {
    nic(&json!({}))
}

fn draft(flags: &str, known: KnownCluster) -> Draft {
    Draft::new(&parse(flags).unwrap(), known).unwrap()
}

#[track_caller]
fn warns(draft: &Draft, said: &str) {
    assert!(
        draft.warnings.iter().any(|it| it.contains(said)),
        "{:?}",
        draft.warnings
    );
}

#[track_caller]
fn fails(flags: &str, known: KnownCluster, said: &str) {
    let error = Draft::new(&parse(flags).unwrap(), known)
        .unwrap_err()
        .to_string();
    assert!(error.contains(said), "{error}");
}

/// Returns the node `a` and the policies at the end of a recording.
fn recorded(name: &str) -> KnownCluster {
    let recording = read_recording(name);
    let after = &recording["after"];
    let state = &after["nodeState"];
    let state = node_state("sriov", "a", &state["spec"], &state["status"]);
    let mut worker = node("a");
    worker["metadata"]["labels"]["kubernetes.io/hostname"] = "worker-0".into();
    let mut objects = vec![worker, state];
    for (name, spec) in after["policies"].as_object().unwrap() {
        objects.push(custom("SriovNetworkNodePolicy", name, spec));
    }
    cluster(&[], &objects)
}

#[test]
fn one_node_gets_a_policy_of_its_own_and_host_local() {
    let draft = draft(FAST, with(&[plain()]));
    let policy = json!({
        "nodeSelector": {"kubernetes.io/hostname": "host-a"}, "nicSelector": {"pfNames": ["enp1s0"]}, "numVfs": 4, "resourceName": "enp1s0",
    });
    let network = json!({
        "networkNamespace": "default", "resourceName": "enp1s0", "ipam": r#"{"type": "host-local", "subnet": "192.0.2.0/24"}"#,
    });
    assert_eq!(
        draft.objects,
        [
            custom("SriovNetworkNodePolicy", "enp1s0", &policy),
            custom("SriovNetwork", "enp1s0", &network)
        ]
    );
    assert_eq!(draft.warnings, [""; 0]);
}

#[test]
fn addresses_repeat_only_on_request_and_with_a_warning() {
    let spec = json!({"resourceName": "enp1s0", "numVfs": 2, "nicSelector": {"pfNames": ["enp1s0"]}, "nodeSelector": {"kubernetes.io/hostname": "host-b"}});
    let same_resource = [custom("SriovNetworkNodePolicy", "other", &spec)];
    for (flags, others) in [
        ("", &[][..]),
        (" --node a", &same_resource),
        (" --node a,b", &[]),
        (" -l rack=1", &[]),
    ] {
        let mut known = cluster(&[json!([plain()]), json!([plain()])], others);
        known.has_whereabouts = Some(false);
        fails(&format!("{FAST}{flags}"), known, "add --ipam host-local");
    }
    for (flags, has_whereabouts, plugin, repeats) in [
        (" --ipam host-local", Some(false), "host-local", true),
        (" --ipam whereabouts", Some(false), "whereabouts", false),
        ("", Some(true), "whereabouts", false),
        ("", None, "whereabouts", false),
        (" --ipam host-local", Some(true), "host-local", true),
        (" --ipam host-local", None, "host-local", true),
        (" --node a", Some(false), "host-local", false),
        (" --node a", None, "host-local", false),
    ] {
        let mut known = match has_whereabouts {
            Some(_) => with(&[plain(), plain()]),
            None => KnownCluster::unknown(settings()),
        };
        known.has_whereabouts = has_whereabouts;
        let draft = draft(&format!("{FAST}{flags}"), known);
        assert!(
            draft.text.contains(&format!("\"type\": \"{plugin}\"")),
            "{flags}: {}",
            draft.text
        );
        let has_warning = draft
            .warnings
            .iter()
            .any(|it| it.contains("the same addresses"));
        assert_eq!(
            (has_warning, draft.text.contains("# WARNING")),
            (repeats, repeats),
            "{flags}"
        );
    }
}

#[test]
fn a_subnet_that_is_small_or_in_use_gets_a_warning() {
    let network = |name, ipam: Value| {
        custom(
            "SriovNetwork",
            name,
            &json!({"resourceName": "x", "ipam": ipam.to_string()}),
        )
    };
    let mut host = node("a");
    host["status"] = json!({"addresses": [{"type": "InternalIP", "address": "192.0.2.2"}]});
    let objects = [
        network("nested", json!({"ranges": [[{"subnet": "192.0.0.0/16"}]]})),
        network("range", json!({"range": "192.0.2.1-192.0.2.2/30"})),
        network(
            "routed",
            json!({"subnet": "10.0.0.0/8", "routes": [{"dst": "0.0.0.0/0"}]}),
        ),
        network("enp1s0", json!({"subnet": "192.0.2.0/24"})),
        host,
    ];
    let draft = draft(
        "--nic enp1s0 --vfs 6 --subnet 192.0.2.0/29 --name enp1s0",
        cluster(&[json!([plain()])], &objects),
    );
    warns(
        &draft,
        "addresses of network sriov/nested, network sriov/range, node a, so",
    );
    warns(&draft, "only 5 of the 6 VFs");
    warns(&draft, "the SriovNetwork enp1s0 exists");
}

#[test]
fn the_device_fits_the_use_and_the_nic() {
    for (flags, nic, field, value, kind) in [
        (
            "--dpdk",
            plain(),
            "deviceType",
            json!("vfio-pci"),
            "SriovNetwork",
        ),
        (
            "--dpdk",
            connectx("ETH"),
            "isRdma",
            json!(true),
            "SriovNetwork",
        ),
        (
            "--rdma",
            connectx("ETH"),
            "isRdma",
            json!(true),
            "SriovNetwork",
        ),
        (
            "--mtu 4092",
            connectx("IB"),
            "linkType",
            json!("IB"),
            "SriovIBNetwork",
        ),
        (
            "--mtu 9000 --vlan 7",
            plain(),
            "mtu",
            json!(9000),
            "SriovNetwork",
        ),
    ] {
        let draft = draft(&format!("--nic enp1s0 --vfs 4 {flags}"), with(&[nic]));
        assert_eq!(draft.objects[0]["spec"][field], value, "{}", draft.text);
        assert_eq!(draft.objects[1]["kind"], kind);
        assert_eq!(
            draft.objects[1]["spec"]["vlan"] == 7,
            flags.contains("vlan")
        );
    }
    warns(&draft(&format!("{FAST} --dpdk"), with(&[plain()])), "IOMMU");
    warns(
        &draft(&format!("{FAST} --rdma"), with(&[plain()])),
        "rdma link show",
    );
    fails(
        &format!("{FAST} --dpdk"),
        with(&[plain(), connectx("ETH")]),
        "different settings for DPDK",
    );
    fails(
        FAST,
        with(&[plain(), connectx("IB")]),
        "different link types",
    );
    fails(
        &format!("{FAST} --vlan 7"),
        with(&[connectx("IB")]),
        "--vlan",
    );
}

#[test]
fn a_virtual_machine_gets_its_network_and_host_device() {
    let machine = |network| {
        nic(
            &json!({"deviceID": "10ca", "totalvfs": 1, "numVfs": 1, "netFilter": format!("openstack/NetworkID:{network}")}),
        )
    };
    let draft = draft(
        "--nic enp1s0 --vfs 1 --subnet 2001:db8::/64",
        with(&[machine("x\"#'")]),
    );
    assert_eq!(
        draft.objects[0]["spec"]["nicSelector"],
        json!({"netFilter": "openstack/NetworkID:x\"#'"})
    );
    let nad = &draft.objects[1];
    assert_eq!(
        nad["metadata"]["annotations"]["k8s.v1.cni.cncf.io/resourceName"],
        "openshift.io/enp1s0"
    );
    let config: Value = serde_json::from_str(nad["spec"]["config"].as_str().unwrap()).unwrap();
    assert_eq!(config["type"], "host-device");
    assert_eq!(config["ipam"]["subnet"], "2001:db8::/64");
    fails(FAST, with(&[machine("x")]), "spec.numVfs (--vfs)");
    fails(
        FAST,
        with(&[machine("x"), machine("y")]),
        "not in the same network",
    );
}

#[test]
fn a_nic_with_policies_gets_the_next_free_vfs() {
    let shared = draft("--nic 01:00.0 --vfs 3", recorded("09-second-policy"));
    let spec = &shared.objects[0]["spec"];
    assert_eq!(
        spec["nicSelector"],
        json!({"pfNames": ["enp1s0#4-6"], "rootDevices": ["0000:01:00.0"]})
    );
    assert_eq!(
        (&spec["numVfs"], &spec["resourceName"]),
        (&json!(7), &json!("pci_0000_01_00_0"))
    );
    warns(
        &shared,
        "other policies (example, second) use enp1s0 of a, so the new policy takes the VFs 4-6. The NIC needs more",
    );
    fails(FAST, recorded("09-second-policy"), "leave 3 of 7 VFs");

    let gap = draft(
        "--nic enp1s0 --vfs 1 --name example",
        recorded("09-second-policy"),
    );
    assert_eq!(
        gap.objects[0]["spec"]["nicSelector"]["pfNames"],
        json!(["enp1s0#0-0"])
    );
    assert_eq!(gap.objects[0]["spec"]["numVfs"], 4);
    warns(&gap, "the SriovNetworkNodePolicy example exists");

    let after_whole = draft("--nic enp1s0 --vfs 2", recorded("01-first-policy"));
    assert_eq!(
        after_whole.objects[0]["spec"]["nicSelector"]["pfNames"],
        json!(["enp1s0#4-5"])
    );
    warns(
        &draft(FAST, with(&[nic(&json!({"numVfs": 2}))])),
        "externallyManaged",
    );
}

#[test]
fn names_can_differ_between_nodes() {
    let nodes = [plain(), nic(&json!({"name": "eno1"}))];
    warns(&draft(FAST, with(&nodes)), "gets no VFs: eno1 of b");
    let both = draft(&format!("{FAST} --nic eno1"), with(&nodes));
    assert_eq!(
        both.objects[0]["spec"]["nicSelector"]["pfNames"],
        json!(["eno1", "enp1s0"])
    );
    assert_eq!(
        both.objects[0]["spec"]["nodeSelector"],
        json!({"kubernetes.io/os": "linux"})
    );
    let each = draft(
        &format!("{FAST} --nic eno1 --node b --node a"),
        with(&nodes),
    );
    let names: Vec<&Value> = each
        .objects
        .iter()
        .map(|it| &it["metadata"]["name"])
        .collect();
    assert_eq!(names, ["enp1s0-a", "enp1s0-b", "enp1s0"]);
    fails(
        &format!("{FAST} --node a,b"),
        with(&nodes),
        "b does not report the NIC",
    );
}

#[test]
fn an_impossible_request_names_its_flag_and_the_way_out() {
    fails("--nic eth9 --vfs 1", with(&[plain()]), "They report enp1s0");
    fails(FAST, cluster(&[json!([])], &[]), "no NIC yet");
    fails(
        FAST,
        with(&[nic(&json!({"deviceID": "1521"}))]),
        "(8086 1521). To allow a NIC",
    );
    fails(FAST, with(&[nic(&json!({"totalvfs": null}))]), "BIOS");
    fails("--nic enp1s0 --vfs 8", with(&[plain()]), "supports 7 VFs");
    fails(
        &format!("{FAST} --node z"),
        with(&[plain()]),
        "--node: the node z does not exist",
    );
    fails(&format!("{FAST} -l rack=2"), with(&[plain()]), "--selector");
    for (flags, said) in [
        ("--subnet 192.0.2.5/24", "the subnet is 192.0.2.0/24"),
        ("--subnet 192.0.2.0/31", "no addresses"),
        ("--subnet 192.0.2.0", "such as"),
        ("--nic a#0-1", "letters"),
        ("--nic 1:2", "0000:18:00.0"),
        ("--name default", "no effect"),
        ("--name a\nb", "--name"),
        ("-l a!=b", "KEY=VALUE"),
        ("-l a=b,a=c", "two values"),
        ("--dpdk --rdma", "cannot be used with"),
    ] {
        let error = parse(&format!("--nic a --vfs 1 {flags}"))
            .unwrap_err()
            .to_string();
        assert!(error.contains(said), "{error}");
    }
}

#[test]
fn signs_of_the_traffic_of_the_node_get_a_warning() {
    let mac = "52:54:00:12:34:57";
    let up = |name: &str, mac: &str| {
        nic(&json!({"name": name, "pciAddress": name, "mac": mac, "linkSpeed": "1000 Mb/s"}))
    };
    let two = json!([up("enp1s0", mac), up("eno1", "52:54:00:00:00:01")]);
    let mut ovn = node("a");
    let mut slaac = node("a");
    let gateway = json!({"default": {"mac-address": mac.to_uppercase()}}).to_string();
    ovn["metadata"]["annotations"] = json!({"k8s.ovn.org/l3-gateway-config": gateway});
    slaac["status"] =
        json!({"addresses": [{"type": "InternalIP", "address": "2001:db8::5054:ff:fe12:3457"}]});
    for (nics, node, said) in [
        (two.clone(), ovn, "has its MAC address: enp1s0 of a"),
        (two.clone(), slaac, "has its MAC address"),
        (
            json!([up("enp1s0", mac), up("eno1", mac)]),
            node("a"),
            "bond",
        ),
        (json!([up("enp1s0", mac)]), node("a"), "may carry"),
    ] {
        warns(&draft(FAST, cluster(&[nics], &[node])), said);
    }
    assert_eq!(draft(FAST, cluster(&[two], &[])).warnings, [""; 0]);
    let used = draft("--nic enp1s0 --vfs 1", recorded("01-first-policy"));
    assert!(
        !used.warnings.concat().contains("traffic"),
        "{:?}",
        used.warnings
    );
}

#[test]
fn names_that_look_like_other_values_stay_text() {
    for name in [
        "no",
        "on",
        "y",
        "null",
        "123",
        "0x10",
        "1e3",
        "010",
        "2026-01-01",
    ] {
        let flags = format!("--nic {name} --vfs 1 --network-namespace {name} -l {name}={name}");
        let draft = draft(&flags, KnownCluster::unknown(settings()));
        assert_eq!(draft.objects[0]["metadata"]["name"], name);
        assert_eq!(
            draft.objects[0]["spec"]["nodeSelector"],
            json!({name: name})
        );
        assert_eq!(draft.objects[1]["spec"]["networkNamespace"], name);
    }
}

proptest! {
    #[test]
    fn each_text_is_one_scalar(text in "[ -~\n\t\u{1b}\u{85}\u{2028}é]{0,12}") {
        let scalar = manifest::scalar(&text);
        prop_assert!(!scalar.contains(char::is_control));
        let parsed = input::parse(&format!("key: {scalar}\n")).unwrap();
        prop_assert_eq!(parsed, [json!({"key": text})]);
    }
}

#[test]
fn the_first_address_is_for_the_router() {
    for (subnet, start) in [("10.0.0.0/24", "10.0.0.2"), ("fd00::/64", "fd00::2")] {
        let flags = format!("--nic enp1s0 --vfs 4 --subnet {subnet}");
        let text = draft(&flags, KnownCluster::unknown(settings())).text;
        assert!(
            text.contains(&format!(r#""range_start": "{start}""#)),
            "{text}"
        );
    }
}

#[test]
fn the_mode_of_one_nic_does_not_spread_to_other_nodes() {
    for (field, value) in [
        ("eSwitchMode", json!("switchdev")),
        ("externallyManaged", json!(true)),
    ] {
        let spec = json!({
            "resourceName": "other", "numVfs": 6, "nicSelector": {"pfNames": ["enp1s0#0-1"]},
            "nodeSelector": {"kubernetes.io/hostname": "host-a"}, field: value,
        });
        let other = [custom("SriovNetworkNodePolicy", "other", &spec)];
        let nics = json!([nic(&json!({"numVfs": 6, "eSwitchMode": "legacy"}))]);
        let known = cluster(&[nics.clone(), nics], &other);
        fails(FAST, known, &format!("different values of {field}"));
    }
}

#[test]
fn only_a_given_name_replaces_other_content() {
    let nodes = [json!([plain()]), json!([plain()])];
    let first = draft(FAST, cluster(&nodes, &[])).objects;
    let stored: Vec<Value> = first
        .iter()
        .map(|it| crate::cli::preview::api_server::resource_check::with_defaults(it, None))
        .collect();
    assert_ne!(stored, first);
    let again = draft(FAST, cluster(&nodes, &stored));
    assert_eq!(again.objects, first);
    assert!(!again.warnings.concat().contains("exists"), "{again:?}");
    let without_webhook = draft(FAST, cluster(&nodes, &first));
    assert!(!without_webhook.warnings.concat().contains("exists"));
    let one_node = "--nic enp1s0 --vfs 2 --dpdk --node a";
    let said = "SriovNetworkNodePolicy enp1s0 exists with other content";
    fails(one_node, cluster(&nodes, &first), said);
    let said = "SriovNetwork enp1s0 exists with other content";
    fails(
        "--nic enp1s0 --vfs 2 --nodes a,b",
        cluster(&nodes, &first),
        said,
    );
    let named = draft(
        &format!("{one_node} --name enp1s0"),
        cluster(&nodes, &first),
    );
    warns(&named, "these objects change it");
    let second = draft(&format!("{one_node} --name dpdk"), cluster(&nodes, &first));
    assert_eq!(
        second.objects[0]["spec"]["nicSelector"]["pfNames"],
        json!(["enp1s0#4-5"])
    );
}

#[test]
fn each_drained_node_a_missing_carrier_and_a_missing_namespace_get_a_warning() {
    let used = nic(&json!({"numVfs": 2, "linkSpeed": "-1 Mb/s"}));
    let mut known = with(&[used.clone(), used]);
    known.lacks_namespace = true;
    let draft = draft(
        &format!("{FAST} --node a,b --network-namespace typo"),
        known,
    );
    warns(&draft, "enp1s0-a: 1 node will be drained");
    warns(&draft, "enp1s0-b: 1 node will be drained");
    warns(&draft, "no carrier on enp1s0 of a, enp1s0 of b");
    warns(&draft, "the namespace typo does not exist");
}

#[test]
fn exclusive_rdma_devices_get_the_rdma_plugin() {
    let pool = |selector: Value| {
        let spec = json!({"rdmaMode": "exclusive", "nodeSelector": {"matchLabels": selector}});
        [custom("SriovNetworkPoolConfig", "rdma", &spec)]
    };
    let all = pool(json!({"rack": "1"}));
    for (flags, link_type, pools, has_plugin) in [
        (" --rdma", "ETH", &all[..], true),
        (" --dpdk", "ETH", &all, true),
        ("", "IB", &all, false),
        ("", "ETH", &all, false),
        (" --rdma", "ETH", &[], false),
    ] {
        let known = cluster(&[json!([connectx(link_type)])], pools);
        let network = draft(&format!("{FAST}{flags}"), known).objects.remove(1);
        assert_eq!(
            network["spec"]["metaPlugins"] == r#"{"type": "rdma"}"#,
            has_plugin,
            "{flags}"
        );
    }
    let nics = json!([connectx("ETH")]);
    let mixed = cluster(
        &[nics.clone(), nics],
        &pool(json!({"kubernetes.io/hostname": "host-a"})),
    );
    fails(&format!("{FAST} --rdma"), mixed, "different RDMA modes");
}

#[test]
fn exclusive_infiniband_devices_get_rdma_isolation() {
    // The host sets the mode, and no pool does.
    let known = |mode: &str| {
        let status = json!({"interfaces": [connectx("IB")], "system": {"rdmaMode": mode}});
        cluster(
            &[],
            &[node("a"), node_state("sriov", "a", &json!({}), &status)],
        )
    };
    let shared = draft(FAST, known("shared"));
    assert_eq!(shared.objects[1]["kind"], "SriovIBNetwork");
    let nad = draft(FAST, known("exclusive")).objects.remove(1);
    assert_eq!(nad["kind"], "NetworkAttachmentDefinition");
    let config: Value = serde_json::from_str(nad["spec"]["config"].as_str().unwrap()).unwrap();
    let expected = json!({
        "cniVersion": "1.0.0", "name": "enp1s0", "type": "ib-sriov", "link_state": "enable",
        "rdmaIsolation": true, "ipam": {"type": "host-local", "subnet": "192.0.2.0/24"},
    });
    assert_eq!(config, expected);

    let mut owned = known("exclusive");
    let annotations = json!({"sriovnetwork.openshift.io/owner-ref": "x"});
    owned.nad = Readable::Read(Some(json!({"metadata": {"annotations": annotations}})));
    let replacing = draft(&format!("{FAST} --name enp1s0"), owned);
    warns(&replacing, "Delete that network first");
}

#[test]
fn a_name_that_another_definition_has_gets_a_warning() {
    let own = "SriovNetwork.sriovnetwork.openshift.io/sriov/fast";
    for (owner, warnings) in [("", 1), (own, 0)] {
        let mut known = with(&[plain()]);
        let annotations = json!({"sriovnetwork.openshift.io/owner-ref": owner});
        known.nad = Readable::Read(Some(json!({
            "kind": "NetworkAttachmentDefinition",
            "metadata": {"name": "fast", "namespace": "default", "annotations": annotations},
        })));
        let draft = draft(&format!("{FAST} --name fast"), known);
        assert_eq!(draft.warnings.len(), warnings, "{:?}", draft.warnings);
        assert!(
            draft
                .warnings
                .iter()
                .all(|it| it.contains("default/fast exists"))
        );
    }
}
