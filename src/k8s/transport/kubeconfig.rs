//! Reads a kubeconfig as kubectl does. No error quotes the file, because it contains credentials.

use std::{fs, path::Path};

use anyhow::{Result, anyhow};
use kube::config::{AuthInfo, Kubeconfig, KubeconfigError};
use secrecy::ExposeSecret;

/// Reads a file. An empty text counts as absent, so that it hides neither the value of a later file
/// nor another login.
pub(crate) fn read(path: &Path) -> Result<Kubeconfig> {
    let mut config = Kubeconfig::read_from(path).map_err(without_content)?;
    drop_empty(&mut config.current_context);
    for context in config.contexts.iter_mut().flat_map(|it| &mut it.context) {
        drop_empty(&mut context.namespace);
        drop_empty(&mut context.user);
    }
    for cluster in config.clusters.iter_mut().flat_map(|it| &mut it.cluster) {
        drop_empty(&mut cluster.tls_server_name);
        drop_empty(&mut cluster.proxy_url);
        drop_empty(&mut cluster.certificate_authority_data);
        drop_empty_path(&mut cluster.certificate_authority);
    }
    for user in config
        .auth_infos
        .iter_mut()
        .flat_map(|it| &mut it.auth_info)
    {
        for secret in [&mut user.token, &mut user.password] {
            secret.take_if(|secret| secret.expose_secret().is_empty());
        }
        drop_empty(&mut user.impersonate);
        drop_empty_path(&mut user.token_file);
        drop_empty_path(&mut user.client_certificate);
        drop_empty_path(&mut user.client_key);
    }
    Ok(config)
}

/// Replaces the error of the parser, which quotes the lines around the mistake.
pub(super) fn without_content(error: KubeconfigError) -> anyhow::Error {
    match error {
        KubeconfigError::Parse(error) => match error.location() {
            Some(place) => anyhow!("line {} is not valid in a kubeconfig", place.line()),
            None => anyhow!("the file is not a kubeconfig"),
        },
        other => other.into(),
    }
}

/// Uses the content of a token file that ends with a line break. kube would send this character in
/// the header.
pub(crate) fn trim_token(user: &mut AuthInfo) {
    let file = user.token_file.as_ref();
    if user.token.is_none()
        && let Some(token) = file.and_then(|file| fs::read_to_string(file).ok())
        && token.trim() != token
    {
        user.token = Some(token.trim().into());
    }
}

fn drop_empty(text: &mut Option<String>) {
    text.take_if(|text| text.is_empty());
}

/// kube has already turned an empty path into the directory of the file.
fn drop_empty_path(path: &mut Option<String>) {
    path.take_if(|path| path.is_empty() || path.ends_with('/'));
}
