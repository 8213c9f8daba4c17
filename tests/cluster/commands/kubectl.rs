//! The commands and the real kubectl get the same files.

use std::fmt::Write as _;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::support::scene::Scene;
use crate::support::{NAMESPACE, assets, cli};

const NETWORK: &str = "apiVersion: sriovnetwork.openshift.io/v1\nkind: SriovNetwork\nmetadata:\n  name: net\n  \
                       namespace: sriov-network-operator\nspec:\n  resourceName: fast\n";
const VLANS: &str = "10|0100|05|08|0x10|0o17|0b11|1_0|+5|-1|8.0|8.5|1e2|1e|.5|5.|'10'|\"10\"|~|null||yes|4096|5000|1:30|[1]|{}|!!int '7'|\
                     !!str 7|&a 7|*a|7 # seven|7#seven|0|00|1,000|99999999999999999999";
const SPEC: &str = "trust: on|trust: 'on'|trust: \"off\"|trust: On|trust: maybe|Vlan: 1|driver: vfio-pci|vlan: 1\n  vlan: 2|<<: {vlan: 3}|\
                    <<: [{vlan: 3}, {vlan: x}]|vlan: x\n  <<: {vlan: 3}|<<: {vlan: 3}\n  vlan: x|<<: 5|vlan:1|\tvlan: 1|ipam: {}|ipam: '{}'|\
                    ipam: >\n    {}|linkState: auto|networkNamespace: 2024-01-01|networkNamespace: 123";
const METADATA: &str = "label: {a: b}|labels: {a: b}|labels: {a: 1.0}|labels: {a: '1.0'}|labels: {a: 1.2.3}|labels: {a: network team}|\
                        labels: {a b: c}|labels: {a: no}|labels: {1: a}|labels: {a: ''}|labels: [a]|labels:|annotations: {a: true}|\
                        annotations: {a: 'true'}|annotations: {a/b/c: d}|annotations: {Example.com/a: b}|annotations: {}|\
                        finalizers: [example.com/a]|finalizers: [a b]|finalizers: a|creationTimestamp: null|generation: x|Name: a";

fn manifests() -> Vec<Vec<u8>> {
    let mut texts: Vec<String> = VLANS
        .split('|')
        .map(|it| format!("{NETWORK}  vlan: {it}\n"))
        .collect();
    texts.extend(SPEC.split('|').map(|it| format!("{NETWORK}  {it}\n")));
    texts.extend(
        METADATA
            .split('|')
            .map(|it| NETWORK.replace("spec:", &format!("  {it}\nspec:"))),
    );
    texts.extend([
        NETWORK.replace("name: net", "generateName: net"),
        NETWORK.replace('\n', "\r\n"),
        NETWORK.repeat(2),
        format!("\u{feff}{NETWORK}"),
        format!("---\n# a\n---\n{NETWORK}---\n"),
        format!("{NETWORK}extra: 1\n"),
    ]);
    let mut files: Vec<Vec<u8>> = texts.into_iter().map(String::into_bytes).collect();
    let marked = format!("\u{feff}{NETWORK}");
    files.push(marked.encode_utf16().flat_map(u16::to_le_bytes).collect());
    files.push(marked.encode_utf16().flat_map(u16::to_be_bytes).collect());
    files.push([NETWORK.as_bytes(), b"# f\xfcr\n"].concat());
    files
}

async fn kubectl(scene: &Scene, arguments: &[&str]) -> Result<std::process::Output> {
    let mut command = Command::new(assets::binary("kubectl")?);
    command.env_clear().env("HOME", scene.cluster.directory());
    command.env("KUBECONFIG", scene.cluster.admin_kubeconfig());
    Ok(command.args(arguments).output().await?)
}

#[tokio::test]
async fn check_gives_the_verdict_of_kubectl() -> Result<()> {
    let scene = Scene::registered().await?;
    let directory = tempfile::tempdir()?;
    std::fs::create_dir(directory.path().join("inner"))?;
    std::fs::write(directory.path().join("README.md"), "[not YAML")?;
    let root = directory.path().to_str().context("the path is not UTF-8")?;
    let (kubeconfig, mut wrong) = (scene.cluster.admin_kubeconfig(), String::new());
    let manifests = manifests();
    ensure!(manifests.len() >= 80);
    for manifest in manifests {
        std::fs::write(directory.path().join("inner/net.yml"), &manifest)?;
        let theirs = kubectl(&scene, &["apply", "--dry-run=server", "-R", "-f", root]).await?;
        let ours = cli::run(&kubeconfig, &["check", "--offline", "-R", "-f", root]).await?;
        if ours.success != theirs.status.success() {
            writeln!(
                wrong,
                "{}{ours:?}\n{theirs:?}\n",
                String::from_utf8_lossy(&manifest)
            )?;
        }
    }
    ensure!(wrong.is_empty(), "{wrong}");
    Ok(())
}

#[tokio::test]
async fn an_update_is_merged_as_kubectl_merges_it() -> Result<()> {
    let scene = Scene::installed().await?;
    let temporary = tempfile::NamedTempFile::new()?;
    let file = temporary.path().to_str().context("the path is not UTF-8")?;
    let predict = async || -> Result<Value> {
        let report = cli::run(
            &scene.cluster.admin_kubeconfig(),
            &["check", "-o", "json", file],
        )
        .await?;
        Ok(serde_json::from_str::<Value>(&report.succeeded()?)?["objects"][0]["definition"].take())
    };
    let run = async |arguments: &[&str]| -> Result<Vec<u8>> {
        let output = kubectl(&scene, arguments).await?;
        ensure!(output.status.success(), "{output:?}");
        Ok(output.stdout)
    };
    let labeled = NETWORK.replace("spec:", "  labels: {a: b}\nspec:") + "  trust: 'on'\n";
    let patch = json!({"metadata": {"labels": {"c": "d"}, "annotations": {"e": "f"}}, "spec": {"vlan": 10}}).to_string();
    for (verb, update) in [
        ("apply", NETWORK.to_owned()),
        (
            "create",
            NETWORK.replace("resourceName: fast", "vlanQoS: 1"),
        ),
        ("apply", format!("{NETWORK}  vlan: null\n")),
        ("apply", format!("{NETWORK}  vlan: 0100\n")),
        ("apply", NETWORK.replace("spec:", "  labels: {g: h}\nspec:")),
    ] {
        std::fs::write(file, &labeled)?;
        run(&[verb, "-f", file]).await?;
        run(&[
            "patch",
            "sriovnetwork/net",
            "-n",
            NAMESPACE,
            "--type=merge",
            "-p",
            &patch,
        ])
        .await?;
        std::fs::write(file, &update)?;
        let predicted = predict().await?;
        std::fs::write(file, run(&["apply", "-o", "json", "-f", file]).await?)?;
        let stored = predict().await?;
        ensure!(
            stored.is_object() && predicted == stored,
            "{update}{predicted:#}\n{stored:#}"
        );
        run(&["delete", "-f", file]).await?;
    }
    Ok(())
}
