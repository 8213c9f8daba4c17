//! kubectl and the script for Bash complete the names in a cluster.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tokio::{net::TcpListener, process::Command};

use crate::support::{
    cluster::Cluster,
    kinds::{NETWORK, POLICY, POOL},
    operator::binary,
    world,
};

/// Prints the completions of its arguments, as Bash finds them after a tab.
const BASH: &str = r#"source <(sriov-operator completion bash)
COMP_WORDS=(sriov-operator "$@") COMP_CWORD=$#
function=$(complete -p sriov-operator | sed 's/.* -F \([^ ]*\) .*/\1/')
"$function" sriov-operator "${COMP_WORDS[-1]}" "${COMP_WORDS[-2]}"
printf '%s\n' "${COMPREPLY[@]}""#;

/// Returns the completions from kubectl's program and from Bash. Neither may print an error.
async fn complete(cluster: &Cluster, line: &str) -> Result<[String; 2]> {
    let program = binary()?.with_file_name("kubectl_complete-sriov");
    let path = format!(
        "{}:{}",
        binary()?.with_file_name("").display(),
        std::env::var("PATH")?
    );
    let mut bash = Command::new("bash");
    bash.args(["-c", BASH, "bash"]);
    let mut answers = [String::new(), String::new()];
    for (mut command, answer) in [Command::new(program), bash].into_iter().zip(&mut answers) {
        command.args(line.split(' ')).env_clear().env("PATH", &path);
        let output = command
            .env("KUBECONFIG", cluster.admin_kubeconfig())
            .output()
            .await?;
        ensure!(output.stderr.is_empty(), "{line}: {output:?}");
        let text = String::from_utf8(output.stdout)?;
        let names = text
            .lines()
            .filter(|it| !it.is_empty() && !it.starts_with([':', '-']));
        *answer = names
            .filter_map(|it| it.split('\t').next())
            .collect::<Vec<_>>()
            .join(" ");
    }
    Ok(answers)
}

#[tokio::test]
async fn names_are_completed_and_a_silent_cluster_gives_none() -> Result<()> {
    let cluster = Cluster::seeded().await?;
    let policy = json!({ "resourceName": "a", "numVfs": 1, "nicSelector": {}, "nodeSelector": {} });
    for object in [
        world::config(&json!({})),
        world::custom(POLICY, "fast", &policy),
        world::custom(POOL, "edge", &json!({})),
        world::custom(NETWORK, "blue", &json!({ "resourceName": "a" })),
        world::pod("app", ""),
    ] {
        cluster.admin().create(&object).await?;
    }
    let silent = TcpListener::bind((cluster.address(1), 0)).await?;
    let without_answer = format!("vfs --server https://{} w", silent.local_addr()?);
    let mut kubeconfig: Value =
        serde_json::from_slice(&std::fs::read(cluster.admin_kubeconfig())?)?;
    let script = "echo open a browser >&2; sleep 20";
    let plugin = json!({ "apiVersion": "client.authentication.k8s.io/v1", "command": "sh", "args": ["-c", script] });
    kubeconfig["users"][0]["user"] = json!({ "exec": plugin });
    let file = cluster.directory().join("login.kubeconfig");
    std::fs::write(&file, kubeconfig.to_string())?;
    let without_login = format!("vfs --kubeconfig {} w", file.display());
    let mut wrong = Vec::new();
    for (line, expected) in [
        ("vfs worker-0", "worker-0"),
        ("--context test nics worker-1", "worker-1"),
        ("verify --nodes worker-0,worker-1", "worker-0,worker-1"),
        ("verify fas", "fast"),
        ("status --context ", "test"),
        ("status -n kube-s", "kube-system"),
        ("rollout pause --pool ", "edge"),
        ("rollout status f", "fast"),
        ("rollout status pool/", "pool/edge"),
        ("plan --delete network/", "network/blue"),
        ("explain sta", "statefulset/"),
        ("explain node/worker-0", "node/worker-0"),
        ("explain pod/", "pod/app"),
        ("explain po/default/", "po/default/app"),
        ("explain pod a", "app"),
        ("explain -n kube-system pod/", ""),
        ("vfs --context missing w", ""),
        (&without_answer, ""),
        (&without_login, ""),
    ] {
        let answers = complete(&cluster, line).await?;
        if answers != [expected; 2] {
            wrong.push(format!("{line}: {answers:?}"));
        }
    }
    ensure!(wrong.is_empty(), "{wrong:#?}");
    Ok(())
}
