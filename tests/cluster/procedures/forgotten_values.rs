//! An upgrade does not drop the config or change a toggle because it lacks the earlier values.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::offline::docs::pages::commands;
use crate::support::account::{Account, all_verbs};
use crate::support::cluster::Cluster;
use crate::support::helm::{Helm, Objects, RELEASE};
use crate::support::kinds::{CONFIG, DEPLOYMENT};
use crate::support::shell::Shell;
use crate::support::{NAMESPACE, world};

const WITH_CONFIG: &str = "--set sriovOperatorConfig.deploy=true";
const BOTH: &str = "operator.admissionControllers.enabled";
const FORGETFUL: &str = "--set operator.replicas=3";

/// A cluster with a release, but without a running operator.
struct Installation {
    cluster: Cluster,
    shell: Shell,
    chart: &'static str,
}

impl Installation {
    async fn missing(helm: Helm) -> Result<Self> {
        let cluster = Cluster::boot().await?;
        let shell = Shell::new(&cluster, helm)?;
        let chart = "deploy/chart";
        Ok(Self {
            cluster,
            shell,
            chart,
        })
    }

    /// Installs or upgrades the release, and returns the notes.
    async fn upgrade(&self, flags: &str) -> Result<String> {
        let helm = format!("helm -n {NAMESPACE} upgrade --install --create-namespace");
        let command = format!("{helm} {RELEASE} {} {flags} >notes", self.chart);
        self.shell.run(&command).await?;
        Ok(std::fs::read_to_string(self.shell.home().join("notes"))?)
    }

    async fn config_uid(&self) -> Result<Value> {
        let config = self.cluster.admin().must_get(CONFIG, "default").await?;
        Ok(config["metadata"]["uid"].clone())
    }

    /// Checks `enableInjector` and `enableOperatorWebhook` in the cluster.
    async fn has_toggles(&self, expected: [bool; 2]) -> Result<()> {
        let config = self.cluster.admin().must_get(CONFIG, "default").await?;
        ensure!(toggles(&config) == expected, "{}", config["spec"]);
        Ok(())
    }

    /// Returns the toggles that the documented preview of an upgrade gives to `diff`.
    async fn previewed_toggles(&self) -> Result<[bool; 2]> {
        let script = commands("e2e:diff-chart")?.replace("| kubectl", "| tee preview | kubectl");
        // Exit code 1 of `diff` means that it has found differences.
        self.shell
            .run(&format!(
                "{} || [[ ${{PIPESTATUS[*]}} == '0 0 1' ]]",
                script.trim_end()
            ))
            .await?;
        let preview = std::fs::read_to_string(self.shell.home().join("preview"))?;
        Ok(toggles(
            Objects::parse(&preview)?.get(CONFIG.name, "default")?,
        ))
    }

    async fn keeps_config(&self, flags: &str) -> Result<()> {
        let before = self.config_uid().await?;
        self.upgrade(flags).await?;
        ensure!(self.config_uid().await? == before, "{flags}");
        Ok(())
    }

    /// Returns the message with which the chart refuses an upgrade.
    async fn refuses(&self, flags: &str) -> Result<String> {
        let before = self.config_uid().await?;
        let error = self.upgrade(flags).await.err();
        let error = error.with_context(|| format!("{flags} works"))?.to_string();
        ensure!(error.contains("add --reset-then-reuse-values"), "{error}");
        ensure!(self.config_uid().await? == before, "{flags}");
        Ok(error)
    }

    /// Gives the Deployment the annotations that older charts and the upstream chart give it.
    async fn act_like_an_older_chart(&self) -> Result<()> {
        let annotations = json!({ "sriovnetwork.openshift.io/release-has-config": null });
        let patch = json!({ "metadata": { "annotations": annotations } });
        let admin = self.cluster.admin();
        admin.merge(DEPLOYMENT, RELEASE, &patch).await.map(drop)
    }
}

fn toggles(config: &Value) -> [bool; 2] {
    ["enableInjector", "enableOperatorWebhook"].map(|key| config["spec"][key] == true)
}

async fn only_a_value_changes_a_toggle(helm: Helm) -> Result<()> {
    let mut release = Installation::missing(helm).await?;
    // Version 0.9.0 and the upstream chart have the default `false`.
    let copy = "cp -RL deploy/chart earlier
        sed -i '/^  admissionControllers:/,/enabled:/s/enabled: null/enabled: false/' earlier/values.yaml";
    release.shell.run(copy).await?;
    for (values, expected) in [
        (WITH_CONFIG.to_owned(), [false, false]),
        (format!("{WITH_CONFIG},{BOTH}=true"), [true, true]),
        (
            format!("{WITH_CONFIG},sriovOperatorConfig.enableInjector=true"),
            [true, false],
        ),
    ] {
        for flags in ["--reset-then-reuse-values", WITH_CONFIG] {
            release.chart = "earlier";
            release.upgrade(&values).await?;
            release.has_toggles(expected).await?;
            release.chart = "deploy/chart";
            let notes = release.upgrade(flags).await?;
            release.has_toggles(expected).await?;
            ensure!(
                notes.contains(" off, so ") == expected.contains(&false),
                "{notes}"
            );
        }
        ensure!(release.previewed_toggles().await? == expected, "{values}");
    }

    // An upgrade neither undoes a patch nor conflicts with it. An absent toggle is off.
    let patch = json!({ "spec": { "enableInjector": null, "enableOperatorWebhook": true } });
    release
        .cluster
        .admin()
        .merge(CONFIG, "default", &patch)
        .await?;
    release.upgrade(WITH_CONFIG).await?;
    release.has_toggles([false, true]).await
}

#[tokio::test]
async fn helm_3_changes_a_toggle_only_for_a_value() -> Result<()> {
    only_a_value_changes_a_toggle(Helm::Three).await
}

#[tokio::test]
async fn helm_4_changes_a_toggle_only_for_a_value() -> Result<()> {
    only_a_value_changes_a_toggle(Helm::Four).await
}

async fn only_an_explicit_value_deletes_the_config(helm: Helm) -> Result<()> {
    let release = Installation::missing(helm).await?;
    let admin = release.cluster.admin();
    release.upgrade(WITH_CONFIG).await?;
    release.refuses(FORGETFUL).await?;
    release.refuses("--reset-values").await?;
    let mention = json!([{
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": "text" },
        "data": { "text": "kind: SriovOperatorConfig" },
    }]);
    let mention = format!("--set-json 'extraDeploy={mention}'");
    release.refuses(&mention).await?;
    release.act_like_an_older_chart().await?;
    release.refuses(FORGETFUL).await?;
    for flags in ["", "--reuse-values", "--reset-then-reuse-values"] {
        let more = if flags.is_empty() { "" } else { FORGETFUL };
        release.keeps_config(&format!("{flags} {more}")).await?;
    }
    let without = "--set sriovOperatorConfig.deploy=false";
    release.upgrade(without).await?;
    ensure!(admin.get(CONFIG, "default").await?.is_none());

    let config = world::config(&json!({ "logLevel": 0 }));
    let extra = format!("--set-json 'extraDeploy=[{config}]'");
    release.upgrade(&extra).await?;
    release.keeps_config(&extra).await?;
    release.refuses(FORGETFUL).await?;
    let keep = json!({ "metadata": { "annotations": { "helm.sh/resource-policy": "keep" } } });
    admin.merge(CONFIG, "default", &keep).await?;
    release.keeps_config(FORGETFUL).await?;

    admin.delete(CONFIG, "default").await?;
    admin.create(&config).await?;
    release.act_like_an_older_chart().await?;
    release.keeps_config(FORGETFUL).await?;
    // This user may write the objects of the chart, but may not read the handmade config.
    let user = Account::create(&release.cluster, "installer").await?;
    let groups = [
        "",
        "admissionregistration.k8s.io",
        "apps",
        "flowcontrol.apiserver.k8s.io",
        "networking.k8s.io",
        "policy",
        "rbac.authorization.k8s.io",
    ];
    let rules = json!(groups.map(|group| all_verbs(group, &["*"])));
    user.grant("installer", &rules, None).await?;
    let kubeconfig = user.write_kubeconfig().await?;
    let as_user = format!("--kubeconfig '{}'", kubeconfig.display());
    release
        .keeps_config(&format!("{as_user} {FORGETFUL}"))
        .await?;
    release.act_like_an_older_chart().await?;
    release.keeps_config(&format!("{as_user} {without}")).await
}

#[tokio::test]
async fn helm_3_deletes_the_config_only_for_an_explicit_value() -> Result<()> {
    only_an_explicit_value_deletes_the_config(Helm::Three).await
}

#[tokio::test]
async fn helm_4_deletes_the_config_only_for_an_explicit_value() -> Result<()> {
    only_an_explicit_value_deletes_the_config(Helm::Four).await
}

#[tokio::test]
async fn a_subchart_protects_its_own_config_and_ignores_that_of_its_parent() -> Result<()> {
    let mut release = Installation::missing(Helm::Four).await?;
    release.chart = "parent";
    let config = world::config(&json!({ "logLevel": 0 }));
    let parent = format!(
        "mkdir -p parent/charts parent/templates
        cp -RL deploy/chart parent/charts/sriov-operator
        printf 'apiVersion: v2\\nname: parent\\nversion: 1.0.0\\n' >parent/Chart.yaml
        echo '{config}' >parent/templates/config.yaml"
    );
    release.shell.run(&parent).await?;
    release.upgrade("").await?;
    release.keeps_config("--set other=1").await?;
    release.act_like_an_older_chart().await?;
    release.keeps_config("--set other=2").await?;

    let value = "sriov-operator.sriovOperatorConfig.deploy";
    release.shell.run("rm parent/templates/config.yaml").await?;
    release.keeps_config(&format!("--set {value}=true")).await?;
    let error = release.refuses("--set other=3").await?;
    ensure!(error.contains(value), "{error}");
    release.act_like_an_older_chart().await?;
    release.refuses("--set other=3").await.map(drop)
}

#[tokio::test]
async fn each_upgrade_that_the_notes_advise_keeps_the_config_and_the_image() -> Result<()> {
    let release = Installation::missing(Helm::Four).await?;
    let admin = release.cluster.admin();
    let image = "example.com/sriov-operator:mine";
    let mut first = None;
    for values in [
        String::new(),
        format!("{WITH_CONFIG},{BOTH}=false"),
        format!("{WITH_CONFIG},sriovOperatorConfig.enableInjector=false"),
        format!("{WITH_CONFIG},sriovOperatorConfig.enableOperatorWebhook=false"),
    ] {
        let flags = format!("{values} --set images.operator={image}");
        let notes = release.upgrade(&flags).await?;
        let advice: Vec<&str> = notes.lines().filter(|it| it.contains("--set")).collect();
        ensure!(advice.len() == 1, "{notes}");
        release.shell.run(advice[0]).await?;

        let config = admin.must_get(CONFIG, "default").await?;
        let (uid, spec) = (&config["metadata"]["uid"], &config["spec"]);
        ensure!(uid == first.get_or_insert_with(|| uid.clone()), "{notes}");
        ensure!(spec["enableInjector"] == true && spec["enableOperatorWebhook"] == true);
        let deployment = admin.must_get(DEPLOYMENT, RELEASE).await?;
        ensure!(deployment["spec"]["template"]["spec"]["containers"][0]["image"] == image);
    }
    Ok(())
}
