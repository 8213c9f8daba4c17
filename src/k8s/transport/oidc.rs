//! Refreshes the ID token of a kubeconfig with `auth-provider: oidc`.
//!
//! Many providers accept a refresh token only once. So the new tokens go back into the kubeconfig,
//! or kubectl would lose its login.

use std::{
    collections::HashMap,
    fs,
    io::Write,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, bail};
use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD};
use http::{
    HeaderValue, Request,
    header::{AUTHORIZATION, CONTENT_TYPE},
};
use http_body_util::{BodyExt, Limited};
use kube::{Config, client::Body, config::Kubeconfig};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use tokio::sync::Mutex;

use super::{
    connector::{basic_authorization, http_client},
    identity::read_authorities,
    kubeconfig::{self, without_content},
    proxy::find_proxy,
};
use crate::base::{text::one_line, time};

const ID_TOKEN: &str = "id-token";
const REFRESH_TOKEN: &str = "refresh-token";
const AUTHORITY: &str = "idp-certificate-authority";
/// A token counts as expired this many seconds before its end.
const MARGIN: i32 = 10;
const MAX_ANSWER: usize = 1 << 20;
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');

/// `auth-provider.config` of a user.
type Provider = HashMap<String, String>;

/// A user of a kubeconfig who has logged in with OIDC.
pub(crate) struct OidcLogin {
    file: PathBuf,
    user: String,
    token: Mutex<String>,
}

impl OidcLogin {
    /// Finds the first of these kubeconfig files that has the user.
    pub(crate) fn find(files: &[PathBuf], user: &str) -> Result<Self> {
        let file = files.iter().find(|file| read_provider(file, user).is_ok());
        Ok(Self {
            file: file.context("auth-provider is not in a file")?.clone(),
            user: user.to_owned(),
            token: Mutex::default(),
        })
    }

    /// Returns the header with a token that has not expired.
    pub(crate) async fn authorization(&self) -> Result<HeaderValue> {
        let mut token = self.token.lock().await;
        if !is_current(&token) {
            let fresh = self.refresh().await;
            *token = fresh.context("failed to refresh the OIDC token of the kubeconfig")?;
        }
        let mut header = HeaderValue::try_from(format!("Bearer {token}"))?;
        header.set_sensitive(true);
        Ok(header)
    }

    async fn refresh(&self) -> Result<String> {
        // Another program may have refreshed the token meanwhile.
        let provider = read_provider(&self.file, &self.user)?;
        if let Some(token) = provider.get(ID_TOKEN).filter(|token| is_current(token)) {
            return Ok(token.clone());
        }
        let unwritable = || format!("failed to write {}", self.file.display());
        // The provider must not replace a refresh token that the file then lacks.
        let writable = fs::OpenOptions::new().write(true).open(&self.file);
        let mut file = writable.with_context(unwritable)?;
        let answer = request_tokens(&provider).await?;
        let token = answer["id_token"]
            .as_str()
            .context("the answer of the provider has no id_token")?;
        let mut tokens = vec![(ID_TOKEN, token)];
        tokens.extend(
            answer["refresh_token"]
                .as_str()
                .map(|it| (REFRESH_TOKEN, it)),
        );
        let text = fs::read_to_string(&self.file).with_context(unwritable)?;
        let text = with_tokens(&text, &self.user, &tokens)?;
        // In place, so that the owner and links stay. The file is never empty in between.
        file.write_all(text.as_bytes()).with_context(unwritable)?;
        file.set_len(text.len().try_into()?)
            .with_context(unwritable)?;
        Ok(token.to_owned())
    }
}

fn provider_of<'a>(kubeconfig: &'a mut Kubeconfig, user: &str) -> Result<&'a mut Provider> {
    let user = kubeconfig
        .auth_infos
        .iter_mut()
        .find(|known| known.name == user);
    let provider = user.and_then(|user| user.auth_info.as_mut()?.auth_provider.as_mut());
    Ok(&mut provider.context("the user has no auth-provider")?.config)
}

fn read_provider(file: &Path, user: &str) -> Result<Provider> {
    provider_of(&mut kubeconfig::read(file)?, user).cloned()
}

/// Returns the text of a kubeconfig with new tokens. If the old ones can be replaced in place,
/// comments and formatting stay.
fn with_tokens(text: &str, user: &str, tokens: &[(&str, &str)]) -> Result<String> {
    let mut wanted = Kubeconfig::from_yaml(text).map_err(without_content)?;
    let provider = provider_of(&mut wanted, user)?;
    let mut edited = text.to_owned();
    for (key, token) in tokens.iter().filter(|(_, token)| !token.is_empty()) {
        let old = provider.insert((*key).to_owned(), (*token).to_owned());
        if let Some(old) = old.filter(|old| !old.is_empty()) {
            edited = edited.replace(&old, token);
        }
    }
    let wanted = serde_json::to_value(&wanted)?;
    let found = Kubeconfig::from_yaml(&edited).ok();
    if found.is_some_and(|found| serde_json::to_value(found).is_ok_and(|found| found == wanted)) {
        return Ok(edited);
    }
    Ok(serde_saphyr::to_string(&wanted)?)
}

fn is_current(token: &str) -> bool {
    let end = || {
        let claims = token.split('.').nth(1)?.trim_end_matches('=');
        let claims = BASE64_URL_SAFE_NO_PAD.decode(claims).ok()?;
        serde_json::from_slice::<Value>(&claims).ok()?["exp"].as_f64()
    };
    let now = time::now().as_duration().as_secs_f64();
    end().is_some_and(|end| now + f64::from(MARGIN) < end)
}

async fn request_tokens(provider: &Provider) -> Result<Value> {
    let optional = |key: &str| provider.get(key).filter(|value| !value.is_empty());
    let field =
        |key: &str| optional(key).with_context(|| format!("{key} is missing. Log in again"));
    let escape = |text: &str| utf8_percent_encode(text, ESCAPED).to_string();
    let client = escape(field("client-id")?);
    let refresh = escape(field(REFRESH_TOKEN)?);
    let secret = escape(optional("client-secret").map_or("", String::as_str));
    let issuer = field("idp-issuer-url")?.trim_end_matches('/');
    let discovery = Request::get(format!("{issuer}/.well-known/openid-configuration"));
    let discovery = send(provider, discovery.body(Body::empty())?).await?;
    let endpoint = discovery["token_endpoint"]
        .as_str()
        .context("the provider names no token_endpoint")?;

    // Providers take the client either from the header or from the form.
    let post = || Request::post(endpoint).header(CONTENT_TYPE, "application/x-www-form-urlencoded");
    let grant = format!("grant_type=refresh_token&refresh_token={refresh}");
    let request = post().header(AUTHORIZATION, basic_authorization(&client, &secret)?);
    if let Ok(answer) = send(provider, request.body(grant.clone().into_bytes().into())?).await {
        return Ok(answer);
    }
    let form = match secret.as_str() {
        "" => format!("{grant}&client_id={client}"),
        secret => format!("{grant}&client_id={client}&client_secret={secret}"),
    };
    send(provider, post().body(form.into_bytes().into())?).await
}

async fn send(provider: &Provider, request: Request<Body>) -> Result<Value> {
    let url = request.uri().clone();
    let field = |key: &str| provider.get(key).map(String::as_str);
    let data = field(&format!("{AUTHORITY}-data"));
    let mut config = Config::new(url.clone());
    config.root_cert = read_authorities(AUTHORITY, data, field(AUTHORITY))?;
    config.proxy_url = find_proxy(&url, None)?;
    let response = http_client(&config)?.request(request).await;
    let response = response.with_context(|| format!("failed to reach {url}"))?;
    let status = response.status();
    let body = Limited::new(response.into_body(), MAX_ANSWER).collect();
    let body = body.await.map_err(anyhow::Error::from_boxed)?.to_bytes();
    let answer: Value = serde_json::from_slice(&body).unwrap_or_default();
    if !status.is_success() {
        let reason = answer["error_description"].as_str();
        let reason = reason.or(answer["error"].as_str()).unwrap_or("no reason");
        bail!("{url} answers {status}: {}", one_line(reason));
    }
    Ok(answer)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "# mine\nusers:\n- name: me\n  user:\n    auth-provider:\n      name: oidc\n      config:\n        \
                        refresh-token: first\n        id-token: a.b.c\nsomething: new\n";

    #[test]
    fn new_tokens_change_nothing_else() {
        let tokens = [(ID_TOKEN, "d.e.f"), (REFRESH_TOKEN, "second")];
        let expected = TEXT.replace("a.b.c", "d.e.f").replace("first", "second");
        assert_eq!(with_tokens(TEXT, "me", &tokens).unwrap(), expected);
        let none = [(REFRESH_TOKEN, "")];
        assert_eq!(with_tokens(TEXT, "me", &none).unwrap(), TEXT);
        // The first has no place for the ID token, and in the second the old token is also the
        // name.
        for text in [
            TEXT.replace("        id-token: a.b.c\n", ""),
            TEXT.replace("first", "me"),
        ] {
            let text = with_tokens(&text, "me", &tokens).unwrap();
            assert!(text.contains("something: new"), "{text}");
            let mut written = Kubeconfig::from_yaml(&text).unwrap();
            let provider = provider_of(&mut written, "me").unwrap();
            assert_eq!(provider[ID_TOKEN], "d.e.f");
            assert_eq!(provider[REFRESH_TOKEN], "second");
        }
    }
}
