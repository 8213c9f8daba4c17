//! The pages show what the commands print in a real cluster, while a change fails on its canary and
//! is reverted. These commands read no files, so `offline::docs` cannot generate their output.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::json;

use crate::offline::docs::pages::{Page, fenced};
use crate::support::config_daemons::{ConfigDaemons, set_ready};
use crate::support::kinds::{NETWORK, POD, POLICY, POOL};
use crate::support::ready_pods::{DaemonSetPods, finish_rollout};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::User;
use crate::support::wait::eventually;
use crate::support::{cli, world};

const STATUS: &str = "docs/operate/status.md";
const ROLLOUTS: &str = "docs/operate/rollouts.md";
const SYMPTOMS: &str = "docs/troubleshooting/README.md";
const PODS: &str = "docs/troubleshooting/pods.md";

/// The paragraph that the pages omit, because only a node without a kubelet causes it.
const NO_KUBELET: &str = "\nNot checked: failed to get pods/log in namespace \
    sriov-network-operator: no preferred addresses found; known addresses: []\n";

/// The width of a screen in a page.
const COLUMNS: usize = 90;

/// The number of VFs that the config daemons fail to create.
const TOO_MANY: i64 = 16;

#[tokio::test]
async fn the_pages_show_what_the_commands_print() -> Result<()> {
    let scene = Scene::installed().await?;
    let admin = scene.admin().clone();
    start_pod_without_vf(&admin).await?;
    let _pods = DaemonSetPods::start(&admin);
    for node in ["worker-0", "worker-1"] {
        set_ready(&admin, node, true).await?;
    }
    let deployment = admin.create(&scene.operator.deployment()).await?;
    finish_rollout(&admin, &deployment).await?;
    let scene = scene.register().await?;

    let terminal = Terminal(scene.cluster.admin_kubeconfig());
    let mut daemons = ConfigDaemons::default();
    daemons.fail_with(TOO_MANY);
    let run_daemons = async {
        loop {
            daemons.turn(&admin).await?;
            tokio::time::sleep(Duration::from_millis(300)).await;
        }
    };
    tokio::select! {
        result = administer(&admin, &terminal) => result,
        result = run_daemons => result,
    }
}

/// Starts a pod before the injector runs, so that the pod gets no request for its VF.
async fn start_pod_without_vf(admin: &User) -> Result<()> {
    let mut pod = world::pod("example", "fast");
    pod["spec"]["nodeName"] = "worker-1".into();
    // Without a kubelet, a pod with a grace period would stay terminating.
    pod["spec"]["terminationGracePeriodSeconds"] = 0.into();
    admin.create(&pod).await?;
    // Creation times have whole seconds, and `explain` must see that the webhook is newer.
    tokio::time::sleep(Duration::from_secs(1)).await;
    Ok(())
}

async fn administer(admin: &User, terminal: &Terminal) -> Result<()> {
    let workers = json!({"node-role.kubernetes.io/worker": ""});
    let policy = json!({
        "resourceName": "fast_nics", "numVfs": 4, "nicSelector": {"pfNames": ["ens1f0"]},
        "nodeSelector": workers,
    });
    let network = json!({"resourceName": "fast_nics"});
    let pool = json!({"maxUnavailable": 1, "nodeSelector": {"matchLabels": workers}});
    for object in [
        world::custom(POOL, "workers", &pool),
        world::custom(POLICY, "fast", &policy),
        world::custom(NETWORK, "fast", &network),
    ] {
        admin.create(&object).await?;
    }
    terminal.run("rollout status").await?.succeeded()?;
    terminal.show(STATUS, "status", "Healthy: ").await?;
    let explain_pod = "explain pod/default/example";
    terminal.show(PODS, explain_pod, "fast_nics").await?;
    admin.delete(POD, "default/example").await?;

    let canary = json!({"sriovnetwork.openshift.io/rollout-canary-nodes": "1"});
    let canary = json!({"metadata": {"annotations": canary}});
    admin.merge(POOL, "workers", &canary).await?;
    let paused = terminal.run("rollout pause").await?.succeeded()?;
    Page::read(ROLLOUTS)?.settle("rollout pause", &fenced("text", &paused))?;
    let change = json!({"spec": {"numVfs": TOO_MANY}});
    admin.merge(POLICY, "fast", &change).await?;
    terminal.show(ROLLOUTS, "status", "paused").await?;

    terminal.run("rollout resume").await?.succeeded()?;
    terminal.show(SYMPTOMS, "status", "Unhealthy: ").await?;
    let explain_node = "explain node/worker-0";
    terminal.show(SYMPTOMS, explain_node, "16").await?;

    let revert = json!({"spec": {"numVfs": 4}});
    admin.merge(POLICY, "fast", &revert).await?;
    terminal.show(ROLLOUTS, "rollout status", "complete").await
}

/// Runs the plugin with this kubeconfig.
struct Terminal(PathBuf);

impl Terminal {
    async fn run(&self, command: &str) -> Result<cli::Outcome> {
        let arguments: Vec<&str> = command.split(' ').collect();
        cli::run_plugin(&self.0, &arguments).await
    }

    /// Waits until the output has the text `awaited` and no longer changes. Then compares it with
    /// the generated part that has the name of the command, or updates that part.
    async fn show(&self, page: &str, command: &str, awaited: &str) -> Result<()> {
        eventually(PATIENCE, &format!("{command} in {page}"), async || {
            let earlier = self.run(command).await?.out;
            let words = without_times(&earlier);
            ensure!(earlier.contains(awaited), "no {awaited:?} in {words:?}");
            tokio::time::sleep(Duration::from_secs(2)).await;
            let output = self.run(command).await?.out;
            ensure!(without_times(&output) == words, "it changes: {words:?}");

            let wanted = fenced("text", &wrap(&output.replace(NO_KUBELET, "")));
            let mut page = Page::read(page)?;
            let shown = &page.text[page.find_part(command)?];
            if without_times(shown) == without_times(&wanted) {
                return Ok(());
            }
            page.settle(command, &wanted)
                .with_context(|| format!("the command prints {words:?}"))
        })
        .await
    }
}

/// Breaks the long lines of a screen, because the commands wrap their output only on a terminal. A
/// line with a command stays whole.
fn wrap(screen: &str) -> String {
    let mut wrapped = String::new();
    for line in screen.lines() {
        // A row of a table continues below its last cell.
        let cell = line.rfind("  ").map_or(2, |gap| gap + 2);
        let indentation = if line.starts_with(' ') {
            cell + 2
        } else {
            cell
        };
        let (mut rest, mut room) = (line, COLUMNS);
        while rest.len() > room && !line.contains("kubectl ") {
            let Some((end, _)) = rest.rmatch_indices(' ').find(|(at, _)| *at <= room) else {
                break;
            };
            wrapped.extend([&rest[..end], "\n", " ".repeat(indentation).as_str()]);
            rest = &rest[end + 1..];
            room = COLUMNS.saturating_sub(indentation);
        }
        wrapped.extend([rest, "\n"]);
    }
    wrapped
}

/// Returns the words of each line, except timestamps and durations such as `5 s` or `1m 5s`.
fn without_times(text: &str) -> Vec<String> {
    let mut lines = Vec::new();
    for line in text.lines() {
        let line = format!("{line} ")
            .replace(" s ", "s ")
            .replace(" min ", "m ");
        let words = line.split_whitespace().filter(|word| !is_time(word));
        lines.push(words.collect::<Vec<_>>().join(" "));
    }
    lines
}

fn is_time(word: &str) -> bool {
    let word = word.trim_end_matches([',', '.']);
    word.starts_with(|first: char| first.is_ascii_digit())
        && word.ends_with(['s', 'm', 'Z'])
        && word.chars().all(|c| "0123456789ms-T:Z".contains(c))
}
