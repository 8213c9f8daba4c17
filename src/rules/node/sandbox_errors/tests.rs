//! Tests with messages in the forms that the kubelet gets from the thin and the thick Multus.

use super::*;

/// Returns the messages of both kinds of Multus for an inner error.
fn wrapped(error: &str) -> [String; 2] {
    let runtime = "Failed to create pod sandbox: failed to setup network for sandbox \"0a\"";
    let config =
        r#"{"namespaceIsolation":true,"readinessindicatorfile":"/a","type":"multus-shim"}"#;
    [
        format!(r#"{runtime}: plugin type="multus" failed (add): [a/b/c:fast]: {error}"#),
        format!(
            "{runtime}: plugin type=\"multus-shim\" failed (add): CmdAdd (shim): CNI request \
             failed with status 400: 'ERRORED: error configuring pod [a/b] networking: {}': \
             StdinData: {config}",
            error.replace('"', "\\\"")
        ),
    ]
}

#[test]
fn no_error_hides_a_later_one() {
    for known in SANDBOX_ERRORS {
        for text in known.texts {
            assert_eq!(find(text), Some(known), "{text}");
            assert_eq!(find(&wrapped(text)[0]), Some(known), "{text}");
        }
    }
}

#[test]
fn the_innermost_error_decides_the_advice() {
    let ipam = r#"failed to set up IPAM plugin type "x" from the device "ens1f0""#;
    for (outer, inner, said) in [
        (
            ipam,
            "error at storage engine: Could not allocate IP in range: ip: 192.0.2.1 / - 192.0.2.6",
            "Whereabouts range",
        ),
        (
            ipam,
            "k8s get error: Unauthorized",
            "CRDs and the ClusterRole",
        ),
        (
            ipam,
            "failed to allocate for range 0: no IP addresses available in range set: 192.0.2.1",
            "no free address on the node",
        ),
        (
            ipam,
            "invalid range set 0: Network 192.0.2.1/32 too small to allocate from",
            "shorter prefix",
        ),
        (
            ipam,
            "the 'ip' field is expected to be in CIDR notation",
            "prefix length",
        ),
        (
            ipam,
            "error calling DHCP.Allocate: no more tries",
            "no lease",
        ),
        (
            ipam,
            "error dialing DHCP daemon: no such file",
            "dhcp daemon",
        ),
        (
            "error loading k8s delegates k8s args",
            "namespace isolation enabled, annotation violates permission",
            "networkNamespace",
        ),
        (
            "parsePodNetworkAnnotation",
            "failed to mac: address 1: invalid MAC address",
            "invalid MAC address",
        ),
        ("load config", "vf pci addr is required", "has no device"),
        (
            "failed to get bridge name - failed to resolve uplink name",
            "uplink for 0000:18:02.0 not found",
            "eSwitchMode: switchdev",
        ),
        (
            "cmdDel() error resetting VF",
            "failed to add node guid 00: no such device",
            "cannot reset the VF",
        ),
        (
            "RDMA subsystem namespace awareness mode is set to shared",
            "expecting it to be set to exclusive, invalid system configurations",
            "Set rdmaMode: exclusive in the pool, or remove the plugin rdma or rdmaIsolation",
        ),
    ] {
        for message in wrapped(&format!("{outer}: {inner}")) {
            let advice = find(&message).map_or_default(SandboxError::advice);
            assert!(advice.contains(said), "{message}: {advice}");
        }
    }
}

#[test]
fn an_unknown_error_has_an_author() {
    let adding = r#"error adding container to network "fast""#;
    for (error, expected) in [
        (
            format!(r#"{adding}: plugin type="sriov" failed (add): IPAM plugin type "own" says"#),
            "the IPAM plugin own",
        ),
        (
            format!(r#"{adding}: plugin type="tuning" failed (add): new"#),
            "the CNI plugin tuning",
        ),
        (
            format!("{adding}: SRIOV-CNI failed"),
            "the CNI plugin sriov",
        ),
        (
            format!("{adding}: new"),
            "the CNI plugin of the network fast",
        ),
        (
            r#"DelegateDel: error invoking DelegateDel - "ovs": new"#.to_owned(),
            "the CNI plugin ovs",
        ),
        ("new".to_owned(), "Multus"),
    ] {
        for message in wrapped(&error) {
            assert_eq!(find(&message), None, "{message}");
            assert_eq!(author(&message), expected, "{message}");
        }
    }
    assert_eq!(author("failed to pull pause"), "the container runtime");
}

#[test]
fn an_error_that_a_restart_or_an_ending_pod_causes_can_pass() {
    for error in [
        "failed to connect to ovsdb",
        "error dialing DHCP daemon",
        "config file not found",
        "Could not allocate IP in range",
        "cannot find a network-attachment-definition (a) in namespace (b): Unauthorized",
        "LoadConf(): failed to detect if VF 0000:3b:02.0 has dpdk driver",
    ] {
        assert!(find(error).is_some_and(|known| known.can_pass), "{error}");
    }
}

#[test]
fn errors_with_similar_texts_get_their_own_remedies() {
    for (error, said) in [
        (
            "CmdAdd (shim): timed out waiting for the condition",
            "daemon of Multus",
        ),
        (
            "vlan configuration - id 0, qos 0 and proto 802.1q: operation not supported",
            "InfiniBand port needs a SriovIBNetwork",
        ),
        (
            "could not find the requested resource (get ippools.whereabouts.cni.cncf.io)",
            "Apply the CRDs",
        ),
        (
            "k8s create error: IPPool.whereabouts.cni.cncf.io \"My_Net-192.0.2.0-24\" is \
             invalid: metadata.name: Invalid value",
            "network_name",
        ),
    ] {
        let advice = find(error).unwrap().advice();
        assert!(advice.contains(said), "{error}: {advice}");
    }
    for message in wrapped("failed to send CNI request: dial unix ovn-cni-server.sock") {
        assert_eq!(find(&message), None, "{message}");
    }
}

#[test]
fn a_network_that_the_pod_does_not_select_is_the_cluster_network() {
    let advice = |message: &str| cluster_network_advice(message, |name| name == "fast");
    for (error, is_of_cluster) in [
        (
            r#"error adding container to network "ovn-kubernetes": x"#,
            true,
        ),
        (r#"error invoking ConflistDel - "cbr0": x"#, true),
        (r#"error adding container to network "fast": x"#, false),
        ("error waiting for pod", false),
    ] {
        for message in wrapped(error) {
            assert_eq!(advice(&message).is_some(), is_of_cluster, "{message}");
        }
    }
    let direct = r#"Failed to create pod sandbox: plugin type="flannel" failed (add): x"#;
    assert!(advice(direct).unwrap().contains("cluster network flannel"));
}

/// The table is private, so the tests of the other generated pages cannot read it.
#[test]
fn the_manual_lists_each_error() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/reference/errors.md");
    let page = std::fs::read_to_string(path).unwrap();
    let start = "<!-- generated: errors of pods -->\n";
    let (before, rest) = page.split_once(start).unwrap();
    let after = &rest[rest.find("<!-- end: ").unwrap()..];
    let rows = SANDBOX_ERRORS.iter().map(|error| {
        let texts: Vec<&str> = error.texts.iter().map(|text| text.trim()).collect();
        format!(
            "| `{}` | {}. | {}. |",
            texts.join("`, `"),
            error.cause,
            error.remedy
        )
    });
    let rows = rows.collect::<Vec<_>>().join("\n");
    let head = "| The Event contains | Cause | What to do |\n| --- | --- | --- |";
    let wanted = format!("{before}{start}{head}\n{rows}\n{after}");
    if std::env::var_os("GENERATE").is_some() {
        return std::fs::write(path, wanted).unwrap();
    }
    assert!(page == wanted, "{path} is outdated; run `make generate`");
}
