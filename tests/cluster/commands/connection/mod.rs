//! The kubeconfigs, proxies and flags of kubectl.

mod servers;

use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Command;

use self::servers::{Role, Server};
use crate::support::operator::binary;
use crate::support::scene::Scene;
use crate::support::{NAMESPACE, assets};

/// Only the proxies of the tests know this name.
const BEHIND_PROXY: &str = "https://api.cluster.test";
const NO_NODE: &str = "there is no node";

/// A user with an own kubeconfig.
struct Desk {
    scene: Scene,
    directory: TempDir,
    api_server: SocketAddr,
}

impl Desk {
    async fn new() -> Result<Self> {
        let scene = Scene::empty().await?;
        let admin = kube::config::Kubeconfig::read_from(scene.cluster.admin_kubeconfig())?;
        let server = admin.clusters[0].cluster.clone().and_then(|it| it.server);
        let server = server.context("no server")?;
        Ok(Self {
            scene,
            directory: tempfile::tempdir()?,
            api_server: server.trim_start_matches("https://").parse()?,
        })
    }

    fn kubeconfig(&self) -> PathBuf {
        self.directory.path().join("config")
    }

    /// Writes a kubeconfig for an administrator with an X.509 v1 certificate. The arguments change
    /// its cluster and its user.
    fn write(&self, cluster: &Value, user: &Value) -> Result<()> {
        let pki = self.scene.cluster.pki();
        let mut config = json!({
            "apiVersion": "v1", "kind": "Config", "current-context": "a",
            "contexts": [{ "name": "a", "context": { "cluster": "a", "user": "a" } }],
            "clusters": [{ "name": "a", "cluster": {
                "server": format!("https://{}", self.api_server), "certificate-authority": pki.file("ca.crt"), "tls-server-name": "localhost",
            } }],
            "users": [
                { "name": "a", "user": { "client-certificate": pki.file("admin-v1.crt"), "client-key": pki.file("admin.key") } },
                { "name": "stranger", "user": { "token": "unknown" } },
            ],
        });
        json_patch::merge(&mut config["clusters"][0]["cluster"], cluster);
        json_patch::merge(&mut config["users"][0]["user"], user);
        Ok(std::fs::write(self.kubeconfig(), config.to_string())?)
    }

    /// Runs a program, and returns all that it prints.
    async fn run(
        &self,
        program: PathBuf,
        line: &str,
        variables: &[(&str, &str)],
    ) -> Result<String> {
        let mut command = Command::new(program);
        command.env_clear().env("HOME", self.directory.path());
        command.env("KUBECONFIG", self.kubeconfig());
        command.envs(variables.iter().copied()).kill_on_drop(true);
        let output = command.args(line.split_whitespace()).output().await?;
        Ok(String::from_utf8([output.stdout, output.stderr].concat())?)
    }

    /// Asks for a node that does not exist, with these flags before the command. The output must
    /// contain `expected`.
    async fn prints(&self, flags: &str, variables: &[(&str, &str)], expected: &str) -> Result<()> {
        let line = format!("-n {NAMESPACE} {flags} explain node/missing");
        let output = self.run(binary()?, &line, variables).await?;
        ensure!(output.contains(expected), "{line} prints {output}");
        ensure!(!output.contains("p%40ss"), "{output}");
        Ok(())
    }
}

#[tokio::test]
async fn a_command_uses_the_proxies_that_kubectl_uses() -> Result<()> {
    let desk = Desk::new().await?;
    let pki = desk.scene.cluster.pki();
    let tunnel = "CONNECT api.cluster.test:443 |Basic bWU6cEBzcw==";
    for (scheme, role, pki, expected) in [
        ("http", Role::Tunnel(desk.api_server), None, tunnel),
        ("https", Role::Tunnel(desk.api_server), Some(pki), tunnel),
        (
            "socks5",
            Role::Socks(desk.api_server),
            None,
            "me:p@ss@api.cluster.test:443",
        ),
    ] {
        let proxy = Server::start(role, pki).await?;
        let url = format!("{scheme}://me:p%40ss@{}", proxy.address);
        for (cluster, variable) in [
            (json!({ "server": BEHIND_PROXY }), ("HTTPS_PROXY", &*url)),
            (
                json!({ "server": BEHIND_PROXY, "proxy-url": url }),
                ("NO_PROXY", "*"),
            ),
        ] {
            desk.write(&cluster, &json!({}))?;
            desk.prints("", &[variable], NO_NODE).await?;
            let request = proxy.take_requests().concat();
            ensure!(
                expected.split('|').all(|part| request.contains(part)),
                "{request}"
            );
        }
    }

    // An exception applies to the server and not to the proxy.
    let proxy = Server::start(Role::Tunnel(desk.api_server), None).await?;
    let address = proxy.address.to_string();
    let variables = [("https_proxy", &*address), ("NO_PROXY", "127.0.0.0/8")];
    for (cluster, is_direct) in [
        (json!({}), true),
        (json!({ "server": BEHIND_PROXY }), false),
    ] {
        desk.write(&cluster, &json!({}))?;
        desk.prints("", &variables, NO_NODE).await?;
        ensure!(proxy.take_requests().is_empty() == is_direct);
    }

    let refusing = Server::start(Role::Provider(String::new()), None).await?;
    let url = format!("http://me:p%40ss@{}", refusing.address);
    let expected = format!("proxy http://{}", refusing.address);
    desk.prints("", &[("HTTPS_PROXY", &url)], &expected).await
}

#[tokio::test]
async fn the_flags_of_kubectl_replace_parts_of_the_kubeconfig() -> Result<()> {
    let desk = Desk::new().await?;
    let pki = desk.scene.cluster.pki();
    desk.write(&json!({}), &json!({}))?;
    for (flags, expected) in [
        (
            "--context b --context=a --cluster a --request-timeout 100 -v 6",
            NO_NODE,
        ),
        ("--as nobody", "you have no permission to get nodes"),
        ("--as nobody --as-group system:masters", NO_NODE),
        ("--user stranger", "Unauthorized"),
        (
            "--user b",
            "--user \"b\" is not in the kubeconfig, which has the users a, stranger",
        ),
        (
            "--token unknown --user stranger --tls-server-name other.test",
            "not valid for name",
        ),
        (
            "--tls-server-name other.test --insecure-skip-tls-verify",
            NO_NODE,
        ),
        ("--request-timeout soon", "--request-timeout"),
        (
            "--client-key /missing",
            "failed to read client-key /missing",
        ),
    ] {
        desk.prints(flags, &[], expected).await?;
    }
    let alone = format!(
        "-s {} --certificate-authority {} --client-certificate {} --client-key {}",
        desk.api_server,
        pki.file("ca.crt"),
        pki.file("admin-v1.crt"),
        pki.file("admin.key")
    );
    desk.prints(&alone, &[("KUBECONFIG", "")], NO_NODE).await
}

#[tokio::test]
async fn an_expired_oidc_token_is_refreshed_once_and_kubectl_keeps_its_login() -> Result<()> {
    let desk = Desk::new().await?;
    let kubectl = async |line: &str| desk.run(assets::binary("kubectl")?, line, &[]).await;
    desk.write(&json!({}), &json!({}))?;
    // The token of a ServiceAccount has the form of an ID token, and the API server accepts it.
    kubectl(&format!("-n {NAMESPACE} create serviceaccount oidc")).await?;
    // Only this user may look for the node.
    kubectl(&format!("create clusterrolebinding oidc --clusterrole=cluster-admin --serviceaccount={NAMESPACE}:oidc")).await?;
    let token = kubectl(&format!("-n {NAMESPACE} create token oidc")).await?;
    let pki = desk.scene.cluster.pki();
    let provider = Server::start(Role::Provider(token.trim().to_owned()), Some(pki)).await?;
    let log_in = |refresh: &str| {
        let config = json!({
            "idp-issuer-url": format!("https://{}", provider.address), "idp-certificate-authority": pki.file("ca.crt"),
            "client-id": "cli", "id-token": "e30.eyJleHAiOjF9.c2ln", "refresh-token": refresh,
        });
        let user = json!({ "client-certificate": null, "client-key": null, "auth-provider": { "name": "oidc", "config": config } });
        desk.write(&json!({}), &user)
    };
    let name = format!("system:serviceaccount:{NAMESPACE}:oidc");

    log_in("first")?;
    desk.prints("", &[], NO_NODE).await?;
    ensure!(!provider.take_requests().is_empty());
    ensure!(std::fs::read_to_string(desk.kubeconfig())?.contains("\"second\""));
    desk.prints("", &[], NO_NODE).await?;
    let identity = kubectl("auth whoami").await?;
    ensure!(identity.contains(&name), "{identity}");
    ensure!(provider.take_requests().is_empty());

    log_in("revoked")?;
    desk.prints("", &[], "invalid_grant").await
}
