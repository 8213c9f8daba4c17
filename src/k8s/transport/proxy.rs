//! Chooses the proxy for a server by the rules of kubectl.

use std::{env, net::IpAddr};

use anyhow::{Context, Result, bail};
use http::Uri;
use ipnet::IpNet;

/// Returns the proxy for a server. `configured` is `proxy-url` of the kubeconfig, to which
/// `NO_PROXY` does not apply.
pub(crate) fn find_proxy(server: &Uri, configured: Option<&str>) -> Result<Option<Uri>> {
    choose(server, configured, |name| env::var(name).ok())
}

fn choose(
    server: &Uri,
    configured: Option<&str>,
    variable: impl Fn(&str) -> Option<String>,
) -> Result<Option<Uri>> {
    if let Some(url) = configured.filter(|url| !url.is_empty()) {
        return parse(url).context("invalid proxy-url").map(Some);
    }
    let variable = |name: &str| {
        let values = [variable(name), variable(&name.to_lowercase())];
        values.into_iter().flatten().find(|text| !text.is_empty())
    };
    let name = match server.scheme_str() {
        Some("http") => "HTTP_PROXY",
        _ => "HTTPS_PROXY",
    };
    let exceptions = variable("NO_PROXY").unwrap_or_default();
    if is_direct(server, &exceptions) {
        return Ok(None);
    }
    variable(name)
        .map(|url| parse(&url).with_context(|| format!("invalid {name}")))
        .transpose()
}

/// Parses the URL of a proxy. An error does not quote the URL, because it can contain a password.
fn parse(url: &str) -> Result<Uri> {
    let proxy: Uri = if url.contains("://") {
        url.parse()?
    } else {
        format!("http://{url}").parse()?
    };
    match proxy.scheme_str() {
        Some("http" | "https" | "socks5" | "socks5h") => Ok(proxy),
        _ => bail!("the scheme must be http, https, socks5 or socks5h"),
    }
}

/// Returns the port of a server or a proxy.
pub(super) fn port_of(url: &Uri) -> u16 {
    url.port_u16().unwrap_or(match url.scheme_str() {
        Some("http") => 80,
        Some("socks5" | "socks5h") => 1080,
        _ => 443,
    })
}

/// Returns true if the server is on this machine, or if an entry of `NO_PROXY` names it.
fn is_direct(server: &Uri, exceptions: &str) -> bool {
    let host = server.host().unwrap_or_default();
    let host = host.trim_matches(['[', ']']).to_lowercase();
    let address = host.parse::<IpAddr>().ok();
    if host == "localhost" || address.is_some_and(|address| address.is_loopback()) {
        return true;
    }
    let port = port_of(server).to_string();
    exceptions.to_lowercase().split(',').any(|entry| {
        let entry = entry.trim();
        if let Ok(network) = entry.parse::<IpNet>() {
            return address.is_some_and(|address| network.contains(&address));
        }
        let name = match entry.rsplit_once(':') {
            Some((name, only)) if entry.parse::<IpAddr>().is_err() => {
                if only != port {
                    return false;
                }
                name.trim_matches(['[', ']'])
            }
            _ => entry,
        };
        match address {
            _ if entry == "*" => true,
            Some(address) => name.parse() == Ok(address),
            None => is_in_domain(&host, name),
        }
    })
}

/// `example.com` contains itself and its subdomains. `.example.com` and `*.example.com` contain
/// only the subdomains.
fn is_in_domain(host: &str, entry: &str) -> bool {
    let subdomains = entry.strip_prefix("*.").or(entry.strip_prefix('.'));
    let domain = subdomains.unwrap_or(entry);
    if domain.is_empty() {
        return false;
    }
    match host.strip_suffix(domain) {
        Some("") => subdomains.is_none(),
        Some(before) => before.ends_with('.'),
        None => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(server: &str, configured: Option<&str>, variables: &[(&str, &str)]) -> String {
        let variable = |name: &str| {
            let found = variables.iter().find(|(known, _)| *known == name);
            found.map(|(_, value)| (*value).to_owned())
        };
        match choose(&server.parse().unwrap(), configured, variable) {
            Ok(proxy) => proxy.map_or("direct".to_owned(), |proxy| proxy.to_string()),
            Err(error) => format!("{error:#}"),
        }
    }

    #[test]
    fn no_proxy_names_servers() {
        for (server, exceptions, expected) in [
            ("api.example.com:6443", "", false),
            ("api.example.com:6443", "*", true),
            ("api.example.com:6443", "other, Example.com ", true),
            ("api.example.com:6443", ".example.com", true),
            ("api.example.com:6443", "*.example.com", true),
            ("api.example.com:6443", "ample.com,,.", false),
            ("api.example.com:6443", "api.example.com:6443", true),
            ("api.example.com:6443", "api.example.com:443", false),
            ("api.example.com", "api.example.com:443", true),
            ("example.com", ".example.com", false),
            ("192.0.2.7:6443", "192.0.2.0/24", true),
            ("192.0.2.7:6443", "192.0.2.7:6443", true),
            ("192.0.2.7:6443", "2.7,192.0.3.0/24,192.0.2.70", false),
            ("[2001:db8::1]:6443", "2001:db8::/32", true),
            ("[2001:db8::1]:6443", "2001:db8:0::1", true),
            ("[2001:db8::1]:6443", "[2001:db8::1]:6443", true),
            ("localhost:6443", "", true),
            ("127.0.0.2:6443", "", true),
            ("[::1]:6443", "", true),
        ] {
            let url = format!("https://{server}").parse().unwrap();
            assert_eq!(
                is_direct(&url, exceptions),
                expected,
                "{server} {exceptions}"
            );
        }
    }

    #[test]
    fn the_kubeconfig_comes_before_the_variable_of_the_scheme() {
        let secure = "https://api.example.com";
        let plain = "http://api.example.com";
        let all = [
            ("HTTPS_PROXY", ""),
            ("https_proxy", "a:3128"),
            ("HTTP_PROXY", "socks5://b"),
        ];
        assert_eq!(chosen(secure, None, &all), "http://a:3128/");
        assert_eq!(chosen(plain, Some(""), &all), "socks5://b/");
        let excepted = [("HTTPS_PROXY", "a:3128"), ("no_proxy", "example.com")];
        assert_eq!(chosen(secure, None, &excepted), "direct");
        assert_eq!(chosen(secure, Some("https://c"), &excepted), "https://c/");
    }

    #[test]
    fn an_error_names_the_setting_and_not_the_password() {
        let variables = [("HTTPS_PROXY", "ftp://me:secret@a")];
        assert_eq!(
            chosen("https://api.example.com", None, &variables),
            "invalid HTTPS_PROXY: the scheme must be http, https, socks5 or socks5h"
        );
    }
}
