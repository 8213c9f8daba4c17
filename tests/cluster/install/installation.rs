//! Installs the chart and the install manifest on a real API server, and runs the operator with the
//! ServiceAccount and the environment of the chart.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::account::Account;
use crate::support::cluster::Cluster;
use crate::support::helm::{Helm, Objects, RELEASE, chart, environment, path, values_file};
use crate::support::kinds::{
    ACCOUNT, ADMISSION_POLICY, ADMISSION_POLICY_BINDING, CLUSTER_ROLE, CLUSTER_ROLE_BINDING,
    CONFIG, CRD, DEPLOYMENT, NAMESPACES, ROLE, ROLE_BINDING, text,
};
use crate::support::manifests::{self, root};
use crate::support::scene::{INJECTOR_WEBHOOK, OPERATOR_WEBHOOKS, Scene};
use crate::support::shell::Shell;
use crate::support::user::User;
use crate::support::{NAMESPACE, assets, cli, world};

/// The command in the documentation that upgrades the CRDs.
const UPGRADE_CRDS: &str =
    "kubectl sriov crds | kubectl apply --server-side --force-conflicts -f -";

/// Creates an earlier version of the chart, in which a CRD has another description.
fn earlier_chart() -> Result<TempDir> {
    let folder = tempfile::tempdir()?;
    let copied = Command::new("cp")
        .args(["-r", &chart(), &path(folder.path())])
        .status()?;
    ensure!(copied.success());
    let crd = folder
        .path()
        .join("chart/crds/sriovnetwork.openshift.io_sriovnetworks.yaml");
    let text = std::fs::read_to_string(&crd)?;
    let (before, after) = text
        .split_once("description: ")
        .context("the CRD describes nothing")?;
    std::fs::write(&crd, format!("{before}description: Earlier. {after}"))?;
    Ok(folder)
}

/// Upgrades the CRDs as the documentation describes, because Helm does not.
async fn upgrade_crds(cluster: &Cluster) -> Result<()> {
    for page in ["docs/install/upgrade.md", "deploy/chart/README.md"] {
        let page = std::fs::read_to_string(root().join(page))?;
        ensure!(page.contains(UPGRADE_CRDS));
    }
    Shell::new(cluster, Helm::Four)?.run(UPGRADE_CRDS).await
}

#[tokio::test]
async fn helm_installs_the_operator_rejects_a_second_one_and_uninstalls() -> Result<()> {
    let cluster = Cluster::boot().await?;
    let kubeconfig = path(&cluster.admin_kubeconfig());
    let earlier = earlier_chart()?;
    let earlier = path(&earlier.path().join("chart"));
    let values = values_file(&json!({
        "operator": { "admissionControllers": { "enabled": true } },
        "sriovOperatorConfig": { "deploy": true, "logLevel": 1 },
    }))?;
    let values = path(values.path());
    let chart = chart();
    let in_cluster = [
        "--kubeconfig",
        kubeconfig.as_str(),
        "--values",
        values.as_str(),
    ];
    let install = [
        "install",
        RELEASE,
        &earlier,
        "--namespace",
        NAMESPACE,
        "--create-namespace",
    ];
    Helm::Four.run(&[&install[..], &in_cluster].concat())?;
    let name = "sriovnetworks.sriovnetwork.openshift.io";
    let was = cluster.admin().must_get(CRD, name).await?;
    upgrade_crds(&cluster).await?;
    let is = cluster.admin().must_get(CRD, name).await?;
    ensure!(was.to_string().contains("Earlier. ") && !is.to_string().contains("Earlier. "));

    let mut scene = Scene::beside(cluster).await?;
    let mut seeds = world::seeds()?;
    seeds.retain(|object| object["metadata"]["name"] != "supported-nic-ids");
    world::load(scene.admin(), &seeds).await?;
    let deployment = scene.admin().must_get(DEPLOYMENT, RELEASE).await?;
    let pod = &deployment["spec"]["template"];
    scene.operator.set_environment_of(&deployment)?;
    // The objects of the hook belong to Helm, so the cleanup must not need to delete them.
    Cleanup::prepare(&scene, &kubeconfig).await?;
    let mut before = scene.objects().await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    scene
        .has_webhooks(&[OPERATOR_WEBHOOKS, INJECTOR_WEBHOOK].concat())
        .await?;
    scene.was_allowed_everything()?;

    fits_the_restricted_level(&scene, pod).await?;
    // The command runs as with `kubectl exec` in a pod of the operator. During a pause, it reads
    // the most objects.
    let pause = json!({ "metadata": { "annotations": { "sriovnetwork.openshift.io/rollout-paused": "true" } } });
    scene.admin().merge(CONFIG, "default", &pause).await?;
    let account = Account::new(&scene.cluster, RELEASE);
    let screen = cli::run(
        &account.write_kubeconfig().await?,
        &["status", "-o", "wide"],
    )
    .await?;
    let screen = screen.succeeded()?;
    ensure!(!screen.contains("no permission"), "{screen}");

    let upgrade = ["upgrade", RELEASE, &chart, "--namespace", NAMESPACE];
    Helm::Four.run(&[&upgrade[..], &in_cluster].concat())?;
    rejects_a_second_release(&in_cluster)?;

    // `helm uninstall` deletes the components first, and then the operator. The CRDs stay.
    let mut releases = scene.objects().await?;
    releases.retain(|name, _| name.starts_with("Secret sh.helm.release."));
    before.extend(releases);
    // The upgrade has revoked the account of the hook.
    let cleanup = Cleanup::prepare(&scene, &kubeconfig).await?;
    let output = cleanup.run().await?;
    ensure!(output.contains("everything is deleted"), "{output}");
    scene.is_as_before(&before).await?;
    scene.was_allowed_everything()?;
    scene.operator.stop().await?;
    let uninstall = [
        "uninstall",
        RELEASE,
        "--no-hooks",
        "--namespace",
        NAMESPACE,
        "--kubeconfig",
        &kubeconfig,
    ];
    Helm::Four.run(&uninstall)?;
    for kind in [
        DEPLOYMENT,
        ROLE,
        ROLE_BINDING,
        CLUSTER_ROLE,
        CLUSTER_ROLE_BINDING,
        ACCOUNT,
    ] {
        ensure!(
            scene.admin().get(kind, RELEASE).await?.is_none(),
            "{} still exists",
            kind.name
        );
    }
    ensure!(!scene.admin().list(CRD).await?.is_empty());
    Ok(())
}

/// Without the policies, a tenant could create any network, and the next installation would run it
/// as root. A node that has kept a pod could change all nodes while Helm has created the roles, but
/// not yet the policies.
#[tokio::test]
async fn the_policies_for_users_and_nodes_stay_between_installations() -> Result<()> {
    let cluster = Cluster::boot().await?;
    let (kubeconfig, chart) = (path(&cluster.admin_kubeconfig()), chart());
    for (helm, release, namespace, adoption) in [
        (Helm::Three, RELEASE, NAMESPACE, None),
        (Helm::Four, RELEASE, NAMESPACE, None),
        (Helm::Four, "second", "elsewhere", Some("--take-ownership")),
        (Helm::Three, "third", NAMESPACE, Some("--take-ownership")),
    ] {
        let place = ["--namespace", namespace, "--kubeconfig", &kubeconfig];
        let install = ["install", release, &chart, "--create-namespace"];
        helm.run(&[&install[..], &place, adoption.as_slice()].concat())?;
        helm.run(&[&["uninstall", release, "--no-hooks"][..], &place].concat())?;
        let policy = only_the_kept_policies(cluster.admin()).await?;
        let own_namespace = format!("request.namespace != '{namespace}'");
        ensure!(policy.to_string().contains(&own_namespace), "{policy}");
    }
    Ok(())
}

/// Returns the admission policy for networks, and checks that only the policies for users and nodes
/// exist, with their bindings.
async fn only_the_kept_policies(admin: &User) -> Result<Value> {
    let kept = [
        "config-daemon",
        "mirror-pods",
        "networks",
        "new-objects",
        "pod-status",
    ];
    let kept = kept.map(|name| format!("{name}.sriovnetwork.openshift.io"));
    for kind in [ADMISSION_POLICY, ADMISSION_POLICY_BINDING] {
        let objects = admin.list(kind).await?;
        let names = objects.iter().map(|it| text(it, "/metadata/name"));
        let names: Vec<&str> = names.collect();
        ensure!(names == kept, "{}: {names:?}", kind.name);
    }
    admin
        .must_get(ADMISSION_POLICY, "networks.sriovnetwork.openshift.io")
        .await
}

/// The important parts of the upstream chart: the names, the selector of the Deployment, and the
/// config.
const UPSTREAM_CHART: &str = r#"
apiVersion: apps/v1
kind: Deployment
metadata: { name: sriov-network-operator }
spec:
  selector: { matchLabels: { name: sriov-network-operator } }
  template:
    metadata: { labels: { name: sriov-network-operator } }
    spec:
      serviceAccountName: sriov-network-operator
      containers: [{ name: sriov-network-operator, image: "{{ .Values.images.operator }}" }]
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: sriov-network-config-daemon }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: sriov-network-config-daemon }
rules: [{ apiGroups: [""], resources: [nodes], verbs: ["*"] }]
---
apiVersion: sriovnetwork.openshift.io/v1
kind: SriovOperatorConfig
metadata: { name: default }
spec: { logLevel: 2, disableDrain: {{ .Values.sriovOperatorConfig.disableDrain }} }
"#;

#[tokio::test]
async fn a_release_of_the_upstream_chart_is_upgraded_in_place() -> Result<()> {
    let cluster = Cluster::boot().await?;
    let admin = cluster.admin();
    let folder = tempfile::tempdir()?;
    let crds = Command::new("cp")
        .args([
            "-r",
            &path(&root().join("deploy/chart/crds")),
            &path(folder.path()),
        ])
        .status()?;
    ensure!(crds.success());
    std::fs::create_dir(folder.path().join("templates"))?;
    std::fs::write(folder.path().join("templates/all.yaml"), UPSTREAM_CHART)?;
    let about = "apiVersion: v2\nname: sriov-network-operator-chart\nversion: 1.6.0\n";
    std::fs::write(folder.path().join("Chart.yaml"), about)?;
    let run = |verb: &str, chart: &str, more: &[&str]| {
        let kubeconfig = path(&cluster.admin_kubeconfig());
        let common = [
            verb,
            RELEASE,
            chart,
            "--namespace",
            NAMESPACE,
            "--kubeconfig",
            &kubeconfig,
        ];
        Helm::Four.run(&[&common[..], more].concat())
    };
    let upstream = [
        "--create-namespace",
        "--set=images.operator=upstream,images.sriovCni=example.com/cni:mine",
        "--set=sriovOperatorConfig.deploy=true,sriovOperatorConfig.disableDrain=true",
    ];
    run("install", &path(folder.path()), &upstream)?;
    let deployment = admin.must_get(DEPLOYMENT, RELEASE).await?;
    let config = admin.must_get(CONFIG, "default").await?;

    let arguments = [
        "--reset-then-reuse-values",
        "--set=images.operator=example.com/sriov-operator:test",
    ];
    run("upgrade", &chart(), &arguments)?;
    let upgraded = admin.must_get(DEPLOYMENT, RELEASE).await?;
    ensure!(upgraded["metadata"]["uid"] == deployment["metadata"]["uid"]);
    let environment = environment(&upgraded["spec"]["template"]["spec"])?;
    ensure!(environment["SRIOV_CNI_IMAGE"] == "example.com/cni:mine");
    let kept = admin.must_get(CONFIG, "default").await?;
    ensure!(kept["metadata"]["uid"] == config["metadata"]["uid"]);
    ensure!(kept["spec"]["disableDrain"] == true, "{kept}");
    let daemon = admin
        .must_get(CLUSTER_ROLE, "sriov-network-config-daemon")
        .await?;
    ensure!(!daemon["rules"].to_string().contains('*'), "{daemon}");
    Ok(())
}

/// Checks that the pod of the operator is allowed in a namespace with the Pod Security level
/// `restricted`.
async fn fits_the_restricted_level(scene: &Scene, pod: &Value) -> Result<()> {
    let restricted = json!({
        "apiVersion": "v1",
        "kind": "Namespace",
        "metadata": { "name": "strict", "labels": { "pod-security.kubernetes.io/enforce": "restricted" } },
    });
    scene.admin().create(&restricted).await?;
    let mut object = pod.clone();
    object["apiVersion"] = "v1".into();
    object["kind"] = "Pod".into();
    object["metadata"]["name"] = "operator".into();
    object["metadata"]["namespace"] = "strict".into();
    let answer = scene.admin().ask_create(&object).await?;
    ensure!(answer.allowed(), "{}", answer.message());
    Ok(())
}

/// Checks that no version of Helm installs a second release, in this namespace or in another one.
fn rejects_a_second_release(in_cluster: &[&str]) -> Result<()> {
    for helm in Helm::BOTH {
        for (release, namespace) in [("another", "elsewhere"), ("another", NAMESPACE)] {
            let install = [
                "install",
                release,
                &chart(),
                "--namespace",
                namespace,
                "--create-namespace",
            ];
            let output = helm.attempt(&[&install[..], in_cluster].concat())?;
            let words = String::from_utf8_lossy(&output.stderr);
            ensure!(
                !output.status.success(),
                "{helm:?} installs {release} in {namespace}"
            );
            ensure!(
                words.contains("the cluster already has an")
                    && words.contains(&format!("in namespace {NAMESPACE},")),
                "{helm:?}: {words}"
            );
        }
    }
    Ok(())
}

/// The hook that runs before the deletion of a release. Without a Job controller, the test runs the
/// command of the Job.
struct Cleanup {
    kubeconfig: PathBuf,
    arguments: Vec<String>,
}

impl Cleanup {
    /// Applies all objects of the hook except the Job.
    async fn prepare(scene: &Scene, kubeconfig: &str) -> Result<Self> {
        let hooks = [
            "get",
            "hooks",
            RELEASE,
            "--namespace",
            NAMESPACE,
            "--kubeconfig",
            kubeconfig,
        ];
        let hooks = Objects::parse(&Helm::Four.run(&hooks)?)?;
        let (jobs, rest): (Vec<&Value>, Vec<&Value>) =
            hooks.0.iter().partition(|hook| hook["kind"] == "Job");
        for object in rest {
            scene.admin().apply(object).await?;
        }
        let pod = &jobs.first().context("the chart has no Job")?["spec"]["template"]["spec"];
        let arguments = pod["containers"][0]["args"]
            .as_array()
            .into_iter()
            .flatten();
        let account = text(pod, "/serviceAccountName");
        Ok(Self {
            kubeconfig: Account::new(&scene.cluster, account)
                .write_kubeconfig()
                .await?,
            arguments: arguments
                .filter_map(Value::as_str)
                .map(str::to_owned)
                .collect(),
        })
    }

    async fn run(&self) -> Result<String> {
        let arguments: Vec<&str> = self.arguments.iter().map(String::as_str).collect();
        cli::run(&self.kubeconfig, &arguments).await?.succeeded()
    }
}

#[tokio::test]
async fn kubectl_applies_the_manifests_and_deletes_only_the_operator() -> Result<()> {
    let cluster = Cluster::boot().await?;
    let kubeconfig = path(&cluster.admin_kubeconfig());
    let kubectl = |arguments: &[&str]| -> Result<String> {
        let output = Command::new(assets::binary("kubectl")?)
            .args(arguments)
            .args(["--kubeconfig", &kubeconfig])
            .current_dir(root())
            .stdin(Stdio::null())
            .output()?;
        ensure!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        Ok(String::from_utf8(output.stdout)?)
    };
    let apply = || {
        kubectl(&[
            "apply",
            "--filename=deploy/namespace-and-crds.yaml",
            "--filename=deploy/install.yaml",
        ])
    };
    apply()?;
    // kubectl sends the selector of a PodDisruptionBudget with every request.
    let again = apply()?;
    let mut changed = again
        .lines()
        .filter(|line| !line.ends_with(" unchanged") && !line.starts_with("poddisruptionbudget"));
    ensure!(
        changed.next().is_none(),
        "the second apply changed objects: {again}"
    );

    let admin = cluster.admin();
    let namespace = admin.must_get(NAMESPACES, NAMESPACE).await?;
    ensure!(
        text(
            &namespace,
            "/metadata/labels/pod-security.kubernetes.io~1enforce"
        ) == "privileged"
    );
    for kind in [DEPLOYMENT, ROLE, ROLE_BINDING] {
        admin.must_get(kind, RELEASE).await?;
    }
    for crd in admin.list(CRD).await? {
        manifests::established(admin, text(&crd, "/metadata/name")).await?;
    }
    admin
        .create(&world::config(&json!({ "logLevel": 0 })))
        .await?;
    admin.must_get(CONFIG, "default").await?;

    // Helm finds the existing installation.
    let output = Helm::Four.attempt(&[
        "install",
        RELEASE,
        &chart(),
        "--namespace",
        "elsewhere",
        "--create-namespace",
        "--kubeconfig",
        &kubeconfig,
    ])?;
    let words = String::from_utf8_lossy(&output.stderr);
    ensure!(
        !output.status.success()
            && words.contains("the cluster already has an")
            && words.contains(&format!("in namespace {NAMESPACE},")),
        "{words}"
    );

    // The operator is deleted. The CRDs, the objects of the users and some admission policies stay.
    kubectl(&[
        "delete",
        "--filename=deploy/install.yaml",
        "--selector=sriovnetwork.openshift.io/keep!=true",
    ])?;
    only_the_kept_policies(admin).await?;
    ensure!(admin.get(DEPLOYMENT, RELEASE).await?.is_none());
    admin.must_get(NAMESPACES, NAMESPACE).await?;
    admin.must_get(CONFIG, "default").await.map(drop)
}
