//! Measures clusters that train models: each node has eight NICs, and each NIC has its own policy.

use std::{collections::BTreeMap, time::Instant};

use anyhow::{Result, ensure};
use kube::{Api, ResourceExt as _, api::ListParams};
use serde_json::{Value, json};
use sriov_operator::api::SriovNetworkNodeState;

use crate::{
    commands::measure_live,
    fill::create,
    load::count,
    operator::{cpu, memory},
    report::{Limit, Report},
    sizes,
    support::{
        NAMESPACE,
        kinds::{CONFIG_MAP, POLICY, text},
        scene::Scene,
        user::User,
    },
    world,
    written::{Written, most_of},
};

const NICS: usize = 8;
const VFS: usize = 8;
const PLUGIN_CONFIG: &str = "device-plugin-config";
const PROGRAMS: [&str; 3] = ["operator", "plan", "status"];

/// Measures a cluster with this number of nodes, and one with a tenth of them. The small cluster
/// runs before and after the large one, because its CPU times are so short that they vary by a
/// tenth with the speed of the machine.
pub(crate) async fn measure(report: &mut Report, nodes: usize) -> Result<()> {
    let tenth = nodes / 10;
    report.section(&format!("{tenth} GPU nodes"));
    let before = measure_size(report, tenth).await?;
    report.section(&format!("{nodes} GPU nodes"));
    let large = measure_size(report, nodes).await?;
    report.section(&format!("{tenth} GPU nodes, again"));
    let after = measure_size(report, tenth).await?;
    report.section("GPU nodes: CPU time for ten times the nodes");
    for (index, program) in PROGRAMS.into_iter().enumerate() {
        report.figure(
            program,
            large[index] / f64::midpoint(before[index], after[index]),
            "times",
            Limit::AtMost(12.0),
        );
    }
    Ok(())
}

/// Returns the CPU time of each of the [`PROGRAMS`] in milliseconds.
async fn measure_size(report: &mut Report, nodes: usize) -> Result<[f64; 3]> {
    let mut scene = sizes::scene().await?;
    let admin = &scene.admin().clone();
    let ids = json!({ "data": { "Nvidia_mlx5_ConnectX-7": "15b3 1021 101e" } });
    admin.merge(CONFIG_MAP, "supported-nic-ids", &ids).await?;
    create(admin, (0..nodes).map(node)).await?;
    let without_webhooks = json!({ "enableInjector": false, "enableOperatorWebhook": false });
    scene.configure(&without_webhooks).await?;
    scene.operator.start()?;
    let mut written = Written::default();
    written.settled(&scene, Instant::now(), nodes).await?;
    create(admin, (0..nodes).map(state)).await?;
    written.settled(&scene, Instant::now(), nodes).await?;

    let policies: Vec<Value> = (0..NICS).map(policy).collect();
    let file = tempfile::NamedTempFile::new()?;
    let list = json!({ "apiVersion": "v1", "kind": "List", "items": policies });
    std::fs::write(file.path(), list.to_string())?;
    let plan = measure_live(
        report,
        &scene,
        &["plan", "-f", &file.path().to_string_lossy()],
        512.0,
    )
    .await?;
    let mut written = written.restart();
    let operator = roll_out(report, &scene, &mut written, &policies, nodes).await?;
    let entries = check_nodes(admin, nodes).await?;
    report_traffic(report, "new policies", &written, entries);
    let status = measure_live(report, &scene, &["status"], 192.0).await?;

    written.count(&scene)?;
    let mut written = written.restart();
    let renamed = json!({ "spec": { "resourceName": "renamed" } });
    admin.merge(POLICY, "rail-0", &renamed).await?;
    written.settled(&scene, Instant::now(), nodes).await?;
    let entries = check_nodes(admin, nodes).await?;
    report_traffic(report, "a renamed resource", &written, entries);
    sizes::finish(scene)?;
    Ok([operator, plan, status])
}

/// Creates the policies like one `kubectl apply`. Returns the operator's CPU time in milliseconds.
async fn roll_out(
    report: &mut Report,
    scene: &Scene,
    written: &mut Written,
    policies: &[Value],
    nodes: usize,
) -> Result<f64> {
    let process = scene.operator.process_id()?;
    let before = cpu(process)?;
    let began = Instant::now();
    for policy in policies {
        scene.admin().create(policy).await?;
    }
    let took = written.settled(scene, began, nodes).await?;
    let used = (cpu(process)? - before) / 1e3;
    report.add_without_limit("time until the last spec", took, "s");
    report.add_without_limit("operator: CPU time for a node", used / count(nodes), "ms");
    let (resident, most) = memory(process)?;
    report.add_without_limit("operator: memory", resident, "MiB");
    report.figure(
        "operator: highest memory",
        most,
        "MiB",
        Limit::AtMost(128.0),
    );
    let specs = count(written.states);
    report.figure(
        "specs written",
        specs,
        "writes",
        Limit::AtMost(count(nodes)),
    );
    let most = most_of(&written.config_maps);
    report.figure(
        "most writes of a ConfigMap",
        most,
        "writes",
        Limit::AtMost(20.0),
    );
    Ok(used)
}

/// Reports the writes of ConfigMaps during a change, because each kubelet receives them in full.
/// `entries` has the bytes of the entries of all nodes.
fn report_traffic(report: &mut Report, change: &str, written: &Written, entries: usize) {
    let writes = count(written.config_maps.values().sum());
    let name = format!("{change}: writes that each kubelet receives");
    report.add_without_limit(name, writes, "writes");
    let bytes = count(written.config_map_bytes);
    let name = format!("{change}: data in these writes");
    report.add_without_limit(name, bytes / 1024.0 / 1024.0, "MiB");
    let name = format!("{change}: this data, compared to the entries");
    report.figure(name, bytes / count(entries), "times", Limit::AtMost(6.0));
}

/// Fails unless each node has all policies in its spec, and in the file that its kubelet mounts.
/// Returns the bytes of these files and their names.
async fn check_nodes(admin: &User, nodes: usize) -> Result<usize> {
    let mut maps = admin.list(CONFIG_MAP).await?;
    maps.retain(|map| text(map, "/metadata/name").starts_with(PLUGIN_CONFIG));
    // The list is sorted by name, so this gives the order of the numbers.
    maps.sort_by_key(|map| text(map, "/metadata/name").len());
    let mut files = BTreeMap::new();
    for map in &maps {
        files.extend(map["data"].as_object().into_iter().flatten());
    }
    let states: Api<SriovNetworkNodeState> = Api::namespaced(admin.client(), NAMESPACE);
    let states = states.list(&ListParams::default()).await?.items;
    ensure!(states.len() == nodes, "{} node states", states.len());
    let mut bytes = 0;
    for state in states {
        let name = state.name_any();
        let nics = state.spec.interfaces.unwrap_or_default().len();
        ensure!(nics == NICS, "the spec of {name} has {nics} NICs");
        let file = files.get(&name).and_then(|file| file.as_str());
        let resources = file.unwrap_or_default().matches("resourceName").count();
        ensure!(resources == NICS, "{name} has {resources} resources");
        bytes += name.len() + file.map_or(0, str::len);
    }
    Ok(bytes)
}

/// Returns a name of 24 characters.
fn node_name(number: usize) -> String {
    format!("gpu-{number:05}.ai.example.com")
}

fn nic_name(nic: usize) -> String {
    format!("ens{nic}f0np0")
}

fn node(number: usize) -> Value {
    let mut node = world::node(number, 1);
    node["metadata"]["name"] = node_name(number).into();
    node
}

fn state(number: usize) -> Value {
    let mut state = world::state(number);
    state["metadata"]["name"] = node_name(number).into();
    state["status"]["interfaces"] = (0..NICS).map(reported_nic).collect();
    state
}

fn reported_nic(nic: usize) -> Value {
    let bus = 0x18 + nic;
    let vfs: Vec<Value> = (0..VFS)
        .map(|vf| {
            json!({
                "vfID": vf, "name": format!("ens{nic}f0v{vf}"), "mtu": 1500,
                "mac": format!("02:00:00:01:{nic:02x}:{vf:02x}"),
                "vendor": "15b3", "deviceID": "101e", "driver": "mlx5_core",
                "pciAddress": format!("0000:{bus:02x}:01.{vf}"),
            })
        })
        .collect();
    json!({
        "name": nic_name(nic), "pciAddress": format!("0000:{bus:02x}:00.0"), "Vfs": vfs,
        "vendor": "15b3", "deviceID": "1021", "driver": "mlx5_core", "totalvfs": VFS, "numVfs": VFS,
        "mtu": 1500, "linkType": "ETH", "linkSpeed": "400000 Mb/s", "linkAdminState": "up",
        "mac": format!("02:00:00:00:00:{nic:02x}"), "eSwitchMode": "legacy",
    })
}

fn policy(nic: usize) -> Value {
    let nodes = json!({ "kubernetes.io/os": "linux" });
    let mut policy = world::policy_for(&format!("rail-{nic}"), &nodes, &nic_name(nic));
    policy["spec"]["numVfs"] = VFS.into();
    policy["spec"]["isRdma"] = true.into();
    policy["spec"]["nicSelector"]["vendor"] = "15b3".into();
    policy
}
