//! Runs the login plugin of a kubeconfig with `exec`.
//!
//! The arguments, the variables and the output of a plugin can contain credentials, so an error
//! names only its program.

use std::process::{Command, Stdio};

use anyhow::{Context, Result, anyhow, ensure};
use base64::{Engine, prelude::BASE64_STANDARD};
use http::HeaderValue;
use jiff::{SignedDuration, Timestamp};
use kube::config::{AuthInfo, ExecConfig, ExecInteractiveMode};
use serde::Deserialize;
use serde_json::json;
use tokio::sync::Mutex;

use crate::base::time;

/// A token counts as expired this long before its end.
const MARGIN: SignedDuration = SignedDuration::from_secs(10);

/// A user of a kubeconfig whose token comes from a plugin.
pub(crate) struct ExecLogin {
    plugin: ExecConfig,
    is_silent: bool,
    credential: Mutex<Credential>,
}

#[derive(Deserialize)]
struct PluginAnswer {
    status: Credential,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Credential {
    token: Option<String>,
    expiration_timestamp: Option<Timestamp>,
    client_certificate_data: Option<String>,
    client_key_data: Option<String>,
}

impl ExecLogin {
    /// Runs the plugin of a user who has no other login. A client certificate goes into `user`, and
    /// a token into the result. A silent plugin does not get the terminal.
    pub(crate) fn start(user: &mut AuthInfo, is_silent: bool) -> Result<Option<Self>> {
        let has_login = user.auth_provider.is_some()
            || user.password.is_some()
            || user.token.is_some()
            || user.token_file.is_some();
        let Some(plugin) = user.exec.take() else {
            return Ok(None);
        };
        if has_login {
            return Ok(None);
        }
        let credential = run(&plugin, is_silent)?;
        if let Some(certificate) = &credential.client_certificate_data
            && let Some(key) = &credential.client_key_data
        {
            user.client_certificate_data = Some(BASE64_STANDARD.encode(certificate));
            user.client_key_data = Some(BASE64_STANDARD.encode(key).into());
        }
        Ok(credential.token.is_some().then(|| Self {
            plugin,
            is_silent,
            credential: Mutex::new(credential),
        }))
    }

    /// Returns the header for a request. Runs the plugin again if the token has expired.
    pub(crate) async fn authorization(&self) -> Result<HeaderValue> {
        let mut credential = self.credential.lock().await;
        let end = credential.expiration_timestamp;
        if end.is_some_and(|end| end.duration_since(time::now()) < MARGIN) {
            let (plugin, is_silent) = (self.plugin.clone(), self.is_silent);
            *credential = tokio::task::spawn_blocking(move || run(&plugin, is_silent)).await??;
        }
        let token = credential.token.as_deref().unwrap_or_default();
        let header = HeaderValue::try_from(format!("Bearer {token}"));
        let mut header = header.context("the login plugin has printed an invalid token")?;
        header.set_sensitive(true);
        Ok(header)
    }
}

fn run(plugin: &ExecConfig, is_silent: bool) -> Result<Credential> {
    let program = plugin
        .command
        .as_deref()
        .context("exec of the kubeconfig has no command")?;
    let is_interactive = !is_silent && plugin.interactive_mode != Some(ExecInteractiveMode::Never);
    let mut request = json!({
        "apiVersion": plugin.api_version, "kind": "ExecCredential", "spec": {"interactive": is_interactive},
    });
    if plugin.provide_cluster_info {
        request["spec"]["cluster"] = json!(plugin.cluster);
    }
    let variables = plugin.env.iter().flatten();
    let mut command = Command::new(program);
    command
        .args(plugin.args.iter().flatten())
        .envs(variables.filter_map(|it| it.get("name").zip(it.get("value"))))
        .env("KUBERNETES_EXEC_INFO", request.to_string())
        // A plugin without input can still ask the user to open a web page.
        .stderr(if is_silent {
            Stdio::null()
        } else {
            Stdio::inherit()
        });
    if is_interactive {
        command.stdin(Stdio::inherit());
    }
    let output = command.output().map_err(|error| {
        let hint = plugin
            .install_hint
            .as_deref()
            .map_or_default(|hint| format!(". {hint}"));
        anyhow!("failed to run the login plugin {program}: {error}{hint}")
    })?;
    ensure!(
        output.status.success(),
        "the login plugin {program} has failed with {}",
        output.status
    );
    let answer = serde_saphyr::from_slice::<PluginAnswer>(&output.stdout)
        .ok()
        .with_context(|| format!("the login plugin {program} has printed no ExecCredential"))?;
    Ok(answer.status)
}
