//! No command uses a file in silence that `check` denies.

use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::Value;

use crate::support::{cli, kinds::text, manifests::root, scene::Scene};

const DUMP: &str = "--cluster-state=tests/data/seed.yaml";

/// Returns the fields of the first object that `check` denies with this flag.
async fn denied_fields(kubeconfig: &Path, flag: &str, file: &str) -> Result<Vec<String>> {
    let checked = cli::run(kubeconfig, &["check", flag, "--output=json", file]).await?;
    let report: Value = serde_json::from_str(&checked.out)?;
    let mut objects = report["objects"].as_array().into_iter().flatten();
    let denied = objects.find(|object| object["allowed"] == false);
    let errors = denied.and_then(|object| object["errors"].as_array());
    let fields = errors.into_iter().flatten().map(|it| text(it, "/field"));
    Ok(fields.map(|field| format!("{field}: ")).collect())
}

#[tokio::test]
async fn each_command_names_the_fields_of_each_denied_manifest() -> Result<()> {
    // The cluster has the objects of the dump, because `diff` reads no dump.
    let scene = Scene::installed().await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    let (mut denied, mut rendered) = (0, 0);
    for entry in std::fs::read_dir(root().join("tests/data/admission"))? {
        let file = entry?.path().display().to_string();
        let fields = denied_fields(&kubeconfig, DUMP, &file).await?;
        if !fields.is_empty() {
            denied += 1;
            for command in [&["plan", DUMP, &file][..], &["diff", &file]] {
                let said = cli::run(&kubeconfig, command).await?.failed()?;
                ensure!(
                    fields.iter().all(|it| said.contains(it)),
                    "{command:?}: {said}"
                );
            }
        }
        if std::fs::read_to_string(&file)?.contains("\nkind: SriovOperatorConfig\n") {
            let fields = denied_fields(&kubeconfig, "--offline", &file).await?;
            rendered += usize::from(!fields.is_empty());
            let said = cli::run(&kubeconfig, &["render", "-f", &file]).await?.err;
            // A wrong name ends the command with its own message.
            let is_named = |field: &String| said.contains(field.trim_end_matches([':', ' ']));
            ensure!(fields.iter().all(is_named), "{file}: {said}");
            ensure!(
                !fields.is_empty() || !said.contains(&file),
                "{file}: {said}"
            );
        }
    }
    ensure!(denied >= 30 && rendered >= 4, "{denied}, {rendered}");
    Ok(())
}

#[tokio::test]
async fn the_previews_name_a_denied_file_among_the_dumps() -> Result<()> {
    let directory = tempfile::tempdir()?;
    // A preview with a dump reads no cluster.
    let kubeconfig = directory.path().join("missing");
    let write = |name: &str, kind: &str, spec: &str| -> Result<String> {
        let path = directory.path().join(name);
        let text = format!(
            "apiVersion: sriovnetwork.openshift.io/v1\nkind: {kind}\n\
             metadata: {{name: {name}, namespace: sriov-network-operator}}\nspec: {spec}\n"
        );
        std::fs::write(&path, text)?;
        Ok(path.display().to_string())
    };
    let config = write("default", "SriovOperatorConfig", "{disabledrain: true}")?;
    let network = write("net", "SriovNetwork", "{resourceName: fast}")?;
    for command in ["check", "plan"] {
        let quiet = cli::run(&kubeconfig, &[command, DUMP, &network]).await?;
        ensure!(!quiet.err.contains("is invalid"), "{}", quiet.err);
        let line = [command, DUMP, "--cluster-state", &config, &network];
        let warned = cli::run(&kubeconfig, &line).await?;
        ensure!(
            warned.success && warned.err.contains("spec.disabledrain: "),
            "{command}: {}",
            warned.err
        );
    }
    Ok(())
}
