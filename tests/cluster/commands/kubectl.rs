//! The commands and the real kubectl get the same files.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::process::Output;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::process::Command;

use super::tools::{report_vfs, take_kept_fields};
use crate::support::cli::{self, Outcome};
use crate::support::kinds::{CONFIG, Kind, NETWORK, POLICY};
use crate::support::manifests::root;
use crate::support::scene::Scene;
use crate::support::{NAMESPACE, assets, world};

/// A user with kubectl, the commands, and a file in the subdirectory of a directory.
struct Desk<'a> {
    scene: &'a Scene,
    kubeconfig: PathBuf,
    directory: tempfile::TempDir,
}

impl<'a> Desk<'a> {
    fn new(scene: &'a Scene) -> Result<Self> {
        let directory = tempfile::tempdir()?;
        std::fs::create_dir(directory.path().join("inner"))?;
        std::fs::write(directory.path().join("README.md"), "[not YAML")?;
        Ok(Self {
            scene,
            kubeconfig: scene.cluster.admin_kubeconfig(),
            directory,
        })
    }

    fn write(&self, content: impl AsRef<[u8]>) -> Result<()> {
        Ok(std::fs::write(
            self.directory.path().join("inner/a.yml"),
            content,
        )?)
    }

    /// Runs kubectl for the file.
    async fn kubectl(&self, arguments: &[&str], flags: &[&str]) -> Result<Output> {
        let mut command = Command::new(assets::binary("kubectl")?);
        command
            .env_clear()
            .env("HOME", self.scene.cluster.directory());
        command.env("KUBECONFIG", &self.kubeconfig);
        command.args(arguments).args(flags).args(["-R", "-f"]);
        Ok(command.arg(self.directory.path()).output().await?)
    }

    /// Runs a command for the file.
    async fn run(&self, arguments: &[&str], flags: &[&str]) -> Result<Outcome> {
        let directory = self
            .directory
            .path()
            .to_str()
            .context("the path is not UTF-8")?;
        cli::run(
            &self.kubeconfig,
            &[arguments, flags, &["-R", "-f", directory]].concat(),
        )
        .await
    }

    /// Applies the file, unless that fails. Returns the predictions of `plan` and `diff`, or `None`
    /// after a conflict.
    async fn predict_and_apply(&self, flags: &[&str]) -> Result<Option<[Outcome; 2]>> {
        let plan = self.run(&["plan", "-o=json"], flags).await?;
        let diff = self.run(&["diff", "-o=json"], flags).await?;
        let applied = self.kubectl(&["apply"], flags).await?;
        if applied.status.success() {
            return Ok(Some([plan, diff]));
        }
        let said = String::from_utf8_lossy(&applied.stderr);
        for outcome in [plan, diff] {
            let error = outcome.failed().with_context(|| said.to_string())?;
            let conflicts = error.matches("conflict with").count();
            ensure!(
                said.contains(&format!("failed with {conflicts} conflict")),
                "{error}{said}"
            );
        }
        Ok(None)
    }
}

fn read_data<T: serde::de::DeserializeOwned>(name: &str) -> Result<T> {
    let text = std::fs::read_to_string(root().join("tests/data").join(name))?;
    Ok(serde_saphyr::from_str(&text)?)
}

#[derive(Deserialize)]
struct Manifests {
    manifest: String,
    variants: Vec<String>,
    #[serde(default)]
    flags: Vec<String>,
    differs: Option<String>,
    /// The minor version from which kubectl may refuse these files, which older versions accept.
    refused_from: Option<u32>,
}

/// Returns a text as editors and Windows save it.
fn encodings(text: &str) -> [Vec<u8>; 4] {
    let marked = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    [
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        marked.into_bytes(),
        [text.as_bytes(), b"# f\xfcr\n"].concat(),
    ]
}

#[tokio::test]
async fn check_gives_the_verdict_of_kubectl() -> Result<()> {
    let groups: Vec<Manifests> = read_data("manifests.yaml")?;
    let page = std::fs::read_to_string(root().join("docs/reference/differences.md"))?;
    let mut files = Vec::new();
    for group in &groups {
        let texts = group
            .variants
            .iter()
            .map(|it| group.manifest.replace('$', it));
        files.extend(texts.map(|text| (text.into_bytes(), group)));
        let reason = group.differs.as_deref().unwrap_or_default();
        ensure!(
            page.contains(reason),
            "docs/reference/differences.md lacks {reason:?}"
        );
    }
    files.extend(encodings(&groups[0].manifest.replace('$', "")).map(|file| (file, &groups[0])));

    let scene = Scene::registered().await?;
    let desk = Desk::new(&scene)?;
    let kubectl = assets::kubectl_minor()?;
    let (mut accepted, mut denied, mut wrong) = (0, 0, String::new());
    for (file, group) in files {
        desk.write(&file)?;
        let flags: Vec<&str> = group.flags.iter().map(String::as_str).collect();
        let theirs = desk.kubectl(&["apply", "--dry-run=server"], &flags).await?;
        let ours = desk.run(&["check", "--offline"], &flags).await?;
        ensure!(matches!(ours.code, Some(0..=2)), "{ours:?}");
        let was_accepted = group.refused_from.is_some_and(|minor| kubectl >= minor);
        if (ours.success != (theirs.status.success() || was_accepted)) != group.differs.is_some() {
            let file = String::from_utf8_lossy(&file);
            writeln!(wrong, "{file}{flags:?}\n{ours:?}\n{theirs:?}\n")?;
        }
        *if ours.success {
            &mut accepted
        } else {
            &mut denied
        } += 1;
    }
    ensure!(wrong.is_empty(), "{wrong}");
    ensure!(
        accepted >= 50 && denied >= 50,
        "{accepted} accepted, {denied} denied"
    );
    Ok(())
}

#[derive(Debug, Deserialize)]
struct Update {
    kind: String,
    verb: Option<String>,
    first: Value,
    patch: Option<Value>,
    update: Value,
    stored: BTreeMap<String, Value>,
}

/// No operator runs. So the commands without a file show the result of all that kubectl has stored.
#[tokio::test]
async fn plan_and_diff_predict_the_result_of_kubectl_apply() -> Result<()> {
    let scene = Scene::installed().await?;
    let (admin, desk) = (scene.admin(), Desk::new(&scene)?);
    report_vfs(&scene).await?;
    let (client, server) = (&[][..], &["--server-side"][..]);
    let mut conflicts = 0;
    for case in read_data::<Vec<Update>>("updates.yaml")? {
        let kind = Kind::of(&json!({"apiVersion": CONFIG.api_version, "kind": case.kind}))?;
        let name = if kind == CONFIG { "default" } else { "a" };
        let file = |content: &Value| {
            let mut object = world::custom(kind, name, &json!({}));
            json_patch::merge(&mut object, content);
            object
        };
        let first = file(&case.first);
        let verb = case.verb.as_deref().unwrap_or("apply");
        let modes = [(client, client), (client, server), (server, server)];
        for (first_flags, flags) in modes.into_iter().take(if verb == "apply" { 3 } else { 2 }) {
            let about = format!("{case:?}, {first_flags:?} and then {flags:?}");
            desk.write(first.to_string())?;
            let created = desk.kubectl(&[verb], first_flags).await?;
            ensure!(created.status.success(), "{created:?}");
            if let Some(patch) = &case.patch {
                admin.merge(kind, name, patch).await?;
            }
            desk.write(file(&case.update).to_string())?;
            let mut predicted = desk.predict_and_apply(flags).await.context(about.clone())?;
            if predicted.is_none() {
                conflicts += 1;
                predicted = desk
                    .predict_and_apply(&["--server-side", "--force-conflicts"])
                    .await?;
            }
            let stored = admin.must_get(kind, name).await?;
            for (pointer, value) in &case.stored {
                ensure!(
                    stored.pointer(pointer).unwrap_or(&Value::Null) == value,
                    "{about}: {stored:#}"
                );
            }
            for (command, predicted) in ["plan", "diff"]
                .into_iter()
                .zip(predicted.context("a conflict")?)
            {
                let result = cli::run(&desk.kubeconfig, &[command, "-o=json"]).await?;
                let mut expected: Value =
                    serde_json::from_str(&predicted.out).context(predicted.err.clone())?;
                take_kept_fields(&mut expected);
                ensure!(
                    expected == serde_json::from_str::<Value>(&result.out)?,
                    "{about}: {command} predicted {}{} and now shows {}{}",
                    predicted.out,
                    predicted.err,
                    result.out,
                    result.err
                );
            }
            admin.delete(kind, name).await?;
        }
        // The other kinds have no effect without a config.
        if kind == CONFIG {
            scene.configure(&json!({})).await?;
        }
    }
    ensure!(conflicts >= 3, "{conflicts} conflicts");
    Ok(())
}

#[tokio::test]
async fn a_warning_names_the_namespace_that_kubectl_would_use() -> Result<()> {
    let scene = Scene::installed().await?;
    let mut desk = Desk::new(&scene)?;
    let spec = json!({"resourceName": "fast", "numVfs": 4, "nicSelector": {"pfNames": ["ens1f0"]}, "nodeSelector": {}});
    let mut policy = world::custom(POLICY, "fast", &spec);
    json_patch::merge(&mut policy, &json!({"metadata": {"namespace": null}}));
    let placed = world::custom(NETWORK, "net", &json!({"resourceName": "fast"}));
    let mut kubeconfig: Value =
        serde_saphyr::from_str(&std::fs::read_to_string(&desk.kubeconfig)?)?;
    let copy = tempfile::NamedTempFile::new_in(scene.cluster.directory())?;
    desk.kubeconfig = copy.path().to_owned();
    for (context, object) in [
        ("kube-public", &policy),
        (NAMESPACE, &policy),
        ("kube-public", &placed),
    ] {
        kubeconfig["contexts"][0]["context"]["namespace"] = context.into();
        std::fs::write(&desk.kubeconfig, kubeconfig.to_string())?;
        desk.write(object.to_string())?;
        let asked = [
            "apply",
            "--dry-run=server",
            "-o=jsonpath={.metadata.namespace}",
        ];
        let used = String::from_utf8(desk.kubectl(&asked, &[]).await?.stdout)?;
        for command in ["check", "plan", "diff"] {
            let outcome = desk.run(&[command], &[]).await?;
            let warns = outcome.err.contains(&format!("kubectl uses \"{used}\""));
            ensure!(
                warns == (used != NAMESPACE),
                "{command}, {used}: {outcome:?}"
            );
            ensure!(
                warns == outcome.err.contains("metadata.namespace"),
                "{outcome:?}"
            );
        }
    }

    // A workload gets the namespace of the context.
    let deployment = json!({
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "app"},
        "spec": {"template": world::pod("app", "typo")},
    });
    desk.write(deployment.to_string())?;
    for command in ["check", "plan", "diff"] {
        let Outcome { out, err, .. } = desk.run(&[command], &[]).await?;
        let said = out + &err;
        ensure!(said.contains("kube-public/typo"), "{command}: {said}");
    }
    Ok(())
}

#[tokio::test]
async fn the_commands_say_that_nothing_stops_an_invalid_object() -> Result<()> {
    let scene = Scene::installed().await?;
    let desk = Desk::new(&scene)?;
    let spec = json!({"resourceName": "fast", "ipam": "{"});
    desk.write(world::custom(NETWORK, "net", &spec).to_string())?;
    for has_config in [false, true] {
        if has_config {
            scene.configure(&json!({})).await?;
        }
        for (command, expected) in [("check", 1), ("plan", 1), ("diff", 2)] {
            let Outcome { code, out, err, .. } = desk.run(&[command], &[]).await?;
            let said = out + &err;
            ensure!(
                code == Some(expected) && said.contains("nothing stops"),
                "{command}: {said}"
            );
        }
    }
    let applied = desk.kubectl(&["apply"], &[]).await?;
    ensure!(applied.status.success(), "{applied:?}");
    Ok(())
}
