//! The flags of kubectl that replace parts of a kubeconfig.

use std::time::Duration;

use anyhow::{Context, Result};
use http::Uri;
use kube::Config;

use super::transport::identity::read_authorities;

/// The flags of kubectl that replace parts of a kubeconfig. The help hides most of them, as that of
/// kubectl does.
#[derive(Debug, Default, clap::Args)]
#[command(about = None, long_about = None)]
pub(crate) struct Overrides {
    /// Context of the kubeconfig. The default is the current context.
    ///
    /// The other connection flags of kubectl work too, such as --as, --token and --request-timeout.
    #[arg(long, value_name = "NAME")]
    pub(crate) context: Option<String>,
    /// True if a login plugin must not use the terminal.
    #[arg(skip)]
    pub(crate) is_silent: bool,
    #[arg(long = "cluster", id = "kubeconfig_cluster", hide = true)]
    pub(super) cluster: Option<String>,
    #[arg(long, hide = true)]
    pub(super) user: Option<String>,
    #[arg(short, long, hide = true, value_parser = parse_server)]
    pub(crate) server: Option<Uri>,
    #[arg(long, hide = true)]
    tls_server_name: Option<String>,
    #[arg(long, hide = true)]
    certificate_authority: Option<String>,
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    insecure_skip_tls_verify: Option<bool>,
    #[arg(long, hide = true)]
    client_certificate: Option<String>,
    #[arg(long, hide = true)]
    client_key: Option<String>,
    #[arg(long, hide = true)]
    token: Option<String>,
    #[arg(long = "as", hide = true)]
    as_user: Option<String>,
    #[arg(long, hide = true, requires = "as_user")]
    as_group: Vec<String>,
    #[arg(long, hide = true, requires = "as_user")]
    as_uid: Option<String>,
    #[arg(long, hide = true, value_parser = parse_timeout)]
    request_timeout: Option<Duration>,
    // The commands keep no cache, and have no log.
    #[arg(long = "cache-dir", hide = true)]
    _cache_dir: Option<String>,
    #[arg(
        long = "disable-compression",
        hide = true,
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "true"
    )]
    disable_compression: Option<bool>,
    #[arg(short = 'v', long = "v", hide = true)]
    _verbosity: Option<u8>,
}

impl Overrides {
    /// Replaces the parts of a config for which a flag is set.
    pub(super) fn apply(&self, config: &mut Config) -> Result<()> {
        if let Some(server) = &self.server {
            config.cluster_url = server.clone();
        }
        if self.tls_server_name.is_some() || self.server.is_some() {
            config.tls_server_name.clone_from(&self.tls_server_name);
        }
        let path = self.certificate_authority.as_deref();
        if let Some(authorities) = read_authorities("--certificate-authority", None, path)? {
            config.root_cert = Some(authorities);
            config.root_cert_file = None;
            config.accept_invalid_certs = false;
        }
        config.accept_invalid_certs |= self.insecure_skip_tls_verify == Some(true);
        config.disable_compression = self
            .disable_compression
            .unwrap_or(config.disable_compression);
        if let Some(limit) = self.request_timeout.filter(|limit| !limit.is_zero()) {
            config.connect_timeout = Some(limit);
            config.read_timeout = Some(limit);
        }

        let user = &mut config.auth_info;
        if let Some(path) = &self.client_certificate {
            user.client_certificate = Some(path.clone());
            user.client_certificate_data = None;
        }
        if let Some(path) = &self.client_key {
            user.client_key = Some(path.clone());
            user.client_key_data = None;
        }
        if let Some(token) = &self.token {
            user.token = Some(token.as_str().into());
            user.auth_provider = None;
            user.password = None;
        }
        if self.server.as_ref().and_then(Uri::scheme_str) == Some("http") {
            // Like kubectl, sends no credentials in clear text.
            user.token = None;
            user.token_file = None;
            user.password = None;
            user.exec = None;
            user.auth_provider = None;
        }
        if let Some(name) = &self.as_user {
            user.impersonate = Some(name.clone());
        }
        if !self.as_group.is_empty() {
            user.impersonate_groups = Some(self.as_group.clone());
        }
        if let Some(uid) = &self.as_uid {
            user.impersonate_uid = Some(uid.clone());
        }
        Ok(())
    }
}

fn parse_server(text: &str) -> Result<Uri> {
    let scheme = if text.contains("://") { "" } else { "https://" };
    let url = format!("{scheme}{text}").parse();
    url.context("expected a URL, such as https://api.example.com:6443")
}

fn parse_timeout(text: &str) -> Result<Duration> {
    let seconds = text.parse().map(Duration::from_secs);
    let time = seconds.or_else(|_| humantime::parse_duration(text));
    time.context("expected seconds or a duration, such as 30 or 1m")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_server_with_tls_gets_the_token_of_the_kubeconfig() {
        for (server, has_token) in [("b.test:6443", true), ("http://b.test:8001", false)] {
            let mut config = Config::new("https://a.test".parse().unwrap());
            config.auth_info.token = Some("secret".into());
            let flags = Overrides {
                server: Some(parse_server(server).unwrap()),
                ..Overrides::default()
            };
            flags.apply(&mut config).unwrap();
            assert_eq!(config.auth_info.token.is_some(), has_token, "{server}");
        }
    }
}
