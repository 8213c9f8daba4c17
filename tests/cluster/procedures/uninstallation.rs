//! The cleanup Jobs act only for an uninstallation that is under way.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::job_pod::JobPod;
use super::release::Release;
use crate::offline::docs::pages::commands;
use crate::support::account::Account;
use crate::support::helm::{Helm, RELEASE};
use crate::support::kinds::{ACCOUNT, CONFIG, DAEMON_SET, DEPLOYMENT, JOB, SECRET, text};
use crate::support::user::User;
use crate::support::{NAMESPACE, cli, manifests};

const HOOK: &str = "sriov-network-operator-pre-delete-hook";
const SECRET_HOOK: &str = "sriov-network-operator-cleanup-secrets";
const HELM: &str = "helm -n sriov-network-operator";
const CERT_MANAGER: &str = "--set operator.admissionControllers.certificates.certManager.enabled=true \
    --set operator.admissionControllers.certificates.certManager.generateSelfSigned=true";

/// Returns the uids of the config and of the DaemonSets. Fails if one of them is terminating.
async fn uids(admin: &User) -> Result<BTreeMap<String, Value>> {
    let mut objects = admin.list(DAEMON_SET).await?;
    ensure!(objects.len() >= 2, "a DaemonSet is missing");
    objects.push(admin.must_get(CONFIG, "default").await?);
    let mut uids = BTreeMap::new();
    for object in objects {
        let metadata = &object["metadata"];
        ensure!(metadata["deletionTimestamp"].is_null(), "{metadata}");
        uids.insert(text(metadata, "/name").to_owned(), metadata["uid"].clone());
    }
    Ok(uids)
}

/// Starts `helm uninstall`, which then waits for its Job.
async fn begin_uninstallation(release: &mut Release) -> Result<()> {
    let script = format!("{HELM} uninstall {RELEASE} >helm.log 2>&1 & echo $! >helm.pid");
    release.run(&script).await
}

/// Waits until Helm has ended.
async fn end_of_helm(release: &mut Release) -> Result<()> {
    let script = "while grep -qs '^State:.[^Z]' /proc/$(<helm.pid)/status; do sleep 0.2; done";
    release.run(script).await
}

/// Ends Helm as Ctrl-C does. `helm uninstall` handles no signal, and would inherit an ignored
/// SIGINT from a script that runs the tests in the background.
async fn press_ctrl_c(release: &mut Release) -> Result<()> {
    release.run("kill -TERM $(<helm.pid)").await?;
    end_of_helm(release).await
}

/// Interrupts an uninstallation while the image of its Job is being pulled.
async fn abandon_uninstallation(release: &mut Release) -> Result<JobPod> {
    begin_uninstallation(release).await?;
    let pod = JobPod::of(release, HOOK).await?;
    press_ctrl_c(release).await?;
    Ok(pod)
}

async fn changes_nothing(release: &mut Release, old: &JobPod) -> Result<()> {
    let before = release.until("the installation", uids).await?;
    let error = old.run(release).await.err().context("the old Job acts")?;
    ensure!(format!("{error:#}").contains("Unauthorized"), "{error:#}");
    ensure!(uids(release.admin()).await? == before);
    Ok(())
}

async fn an_abandoned_job_removes_nothing(helm: Helm) -> Result<()> {
    let mut release = Release::installed(helm).await?;
    let before = uids(release.admin()).await?;
    let value = "--reset-then-reuse-values --set sriovOperatorConfig.logLevel=1";
    let upgrade = format!("{HELM} upgrade {RELEASE} deploy/chart {value}");
    release.run(&upgrade).await?;
    let old = abandon_uninstallation(&mut release).await?;
    let deploy = release.run("IMAGE=example.com/op:1 deploy/deploy.sh install");
    let error = deploy.await.err().context("it has deployed")?.to_string();
    let page = commands("test:keep-release")?;
    let (delete_job, rollback) = page.split_once('\n').context("the page has one command")?;
    let names_both = error.contains(delete_job) && error.contains(&format!("{RELEASE} 2,"));
    ensure!(names_both, "{error}");
    // The user skips the deletion of the Job.
    release.run(rollback).await?;
    let config = release.admin().must_get(CONFIG, "default").await?;
    ensure!(config["spec"]["logLevel"] == 1, "{config}");
    changes_nothing(&mut release, &old).await?;
    ensure!(uids(release.admin()).await? == before);
    for command in ["status", "preflight || true"] {
        let said = release.output(&format!("kubectl sriov {command}")).await?;
        ensure!(said.contains(&format!("delete job {HOOK}")), "{said}");
    }
    release.run(delete_job).await?;
    ensure!(release.admin().get(JOB, HOOK).await?.is_none());

    // The user follows the page, but may not delete Jobs. The new release has no Job itself.
    let old = abandon_uninstallation(&mut release).await?;
    let user = Account::create(&release.cluster, "user").await?;
    let groups = [
        "",
        "admissionregistration.k8s.io",
        "apps",
        "config.openshift.io",
        "coordination.k8s.io",
        "machineconfiguration.openshift.io",
        "monitoring.coreos.com",
        "networking.k8s.io",
        "rbac.authorization.k8s.io",
        "resource.k8s.io",
        "sriovnetwork.openshift.io",
    ];
    let rules = json!([
        { "apiGroups": groups, "resources": ["*"], "verbs": ["*"] },
        { "apiGroups": ["batch"], "resources": ["jobs"], "verbs": ["list"] },
    ]);
    user.grant("user", &rules, None).await?;
    let cleanup = cli::run(&user.write_kubeconfig().await?, &["cleanup"]).await?;
    ensure!(cleanup.success && cleanup.err.contains(HOOK), "{cleanup:?}");
    release.follow(&["e2e:uninstall-without-job"]).await?;
    let install = commands("e2e:install")?;
    let install = format!("{} --set cleanup.enabled=false", install.trim_end());
    release.run(&install).await?;
    changes_nothing(&mut release, &old).await?;

    release.run("kubectl sriov cleanup --dry-run").await?;
    release.admin().must_get(JOB, HOOK).await?;
    release.run("kubectl sriov cleanup").await?;
    ensure!(release.admin().get(JOB, HOOK).await?.is_none());
    Ok(())
}

#[tokio::test]
async fn the_job_that_helm_3_has_left_removes_no_installation() -> Result<()> {
    an_abandoned_job_removes_nothing(Helm::Three).await
}

#[tokio::test]
async fn the_job_that_helm_4_has_left_removes_no_installation() -> Result<()> {
    an_abandoned_job_removes_nothing(Helm::Four).await
}

#[tokio::test]
async fn both_jobs_act_for_helm_and_the_last_one_not_for_a_later_release() -> Result<()> {
    let mut release = Release::missing(Helm::Three).await?;
    let admin = &release.admin().clone();
    let kinds = [("Certificate", "certificates"), ("Issuer", "issuers")];
    let crds = kinds
        .map(|(kind, plural)| manifests::stand_in("cert-manager.io", kind, plural, "Namespaced"));
    manifests::apply(admin, &crds).await?;
    release.follow(&["e2e:create-namespace"]).await?;
    let secret = json!({
        "apiVersion": "v1", "kind": "Secret",
        "metadata": {
            "name": "operator-webhook-cert", "namespace": NAMESPACE,
            "annotations": { "cert-manager.io/certificate-name": "operator-webhook-cert" },
        },
    });
    // No cert-manager runs, so the webhooks would get no certificate.
    let config = "sriovOperatorConfig.deploy=true,operator.admissionControllers.enabled=false";
    let install = format!("{HELM} install {RELEASE} deploy/chart {CERT_MANAGER} --set {config}");
    let mut old = None;
    for is_interrupted in [true, false] {
        release.run(&install).await?;
        admin.ensure(&secret).await?;
        release.until("the installation", uids).await?;
        if let Some(old) = &old {
            changes_nothing(&mut release, old).await?;
            admin.must_get(SECRET, "operator-webhook-cert").await?;
            admin.delete(JOB, SECRET_HOOK).await?;
            // Without a garbage collector, the finalizer for its pods would keep the Job.
            let patch = json!({ "metadata": { "finalizers": null } });
            admin.merge(JOB, SECRET_HOOK, &patch).await?;
        }
        begin_uninstallation(&mut release).await?;
        let pod = JobPod::of(&mut release, HOOK).await?;
        pod.complete(&mut release).await?;
        let pod = JobPod::of(&mut release, SECRET_HOOK).await?;
        if is_interrupted {
            press_ctrl_c(&mut release).await?;
            release.follow(&["e2e:uninstall-without-job"]).await?;
            old = Some(pod);
        } else {
            pod.complete(&mut release).await?;
            end_of_helm(&mut release).await?;
        }
    }
    for kind in [CONFIG, DAEMON_SET, DEPLOYMENT, JOB, SECRET, ACCOUNT] {
        let left = admin.list(kind).await?;
        ensure!(left.is_empty(), "{}: {left:?}", kind.name);
    }
    Ok(())
}

#[tokio::test]
async fn the_applied_output_of_helm_template_leaves_a_working_installation() -> Result<()> {
    let mut release = Release::missing(Helm::Four).await?;
    let crds = "kubectl apply --server-side -f deploy/namespace-and-crds.yaml
        kubectl wait --for=condition=Established -f deploy/chart/crds";
    release.run(crds).await?;
    let render = format!("{HELM} template {RELEASE} deploy/chart --kube-version 1.30.0");
    let values = "-f deploy/chart/values-recommended.yaml";
    let mut installed = None;
    let as_manager = |name| format!("--server-side --force-conflicts --field-manager={name}");
    let by_manager = "as an ordinary manifest";
    for (flags, reason) in [
        (String::new(), by_manager),
        (as_manager("kubectl"), by_manager),
        (as_manager("kustomize-controller"), by_manager),
        (as_manager("pulumi-kubernetes"), "neither Helm nor Argo CD"),
    ] {
        let apply = format!("{render} {values} | kubectl apply {flags} -f -");
        release.run(&apply).await?;
        let now = release.until("the installation", uids).await?;
        let pod = JobPod::of(&mut release, HOOK).await?;
        let said = pod.run(&mut release).await?;
        ensure!(said.contains(reason), "{said}");
        let status = release.output("kubectl sriov status --wait").await?;
        ensure!(!status.contains(HOOK), "{status}");

        // A pod that outlasts its Job cannot know who has created that Job.
        let delete = format!("kubectl -n {NAMESPACE} delete job {HOOK}");
        release.run(&delete).await?;
        let error = pod.run(&mut release).await.err().context("it acts")?;
        ensure!(error.to_string().contains("nothing was changed"), "{error}");
        ensure!(uids(release.admin()).await? == *installed.get_or_insert(now));
    }

    // If Argo CD tracks objects by a label, its field manager is the only evidence.
    let apply = as_manager("argocd-controller");
    let apply = format!("{render} {values} | kubectl apply {apply} -f -");
    release.run(&apply).await?;
    let pod = JobPod::of(&mut release, HOOK).await?;
    pod.run(&mut release).await?;
    ensure!(release.admin().get(CONFIG, "default").await?.is_none());
    Ok(())
}
