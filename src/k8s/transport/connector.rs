//! Opens the connections to a server: directly, through a tunnel of an HTTP proxy, or through
//! SOCKS.

use anyhow::{Context, Result};
use base64::{Engine, prelude::BASE64_STANDARD};
use http::{HeaderValue, Uri};
use hyper_rustls::{
    FixedServerNameResolver, HttpsConnector, HttpsConnectorBuilder, MaybeHttpsStream,
};
use hyper_timeout::TimeoutConnector;
use hyper_util::{
    client::legacy::{
        Client,
        connect::{
            HttpConnector,
            proxy::{SocksV5, Tunnel},
        },
    },
    rt::{TokioExecutor, TokioIo},
};
use kube::{Config, client::Body};
use percent_encoding::percent_decode_str;
use rustls::ClientConfig;
use tokio::net::TcpStream;
use tower::{BoxError, ServiceExt, util::BoxCloneSyncService};

use super::{identity::tls_settings, proxy::port_of};
use crate::base::text::error_chain;

/// The largest buffer of a connection, and so the largest head of a response. A connection keeps
/// its buffer after a large response, and the default would cost 10 MiB in a large cluster.
const MAX_BUFFER: usize = 32 * 1024;

/// Opens a stream to the server. The stream has TLS only if the proxy has.
type Route = BoxCloneSyncService<Uri, MaybeHttpsStream<TokioIo<TcpStream>>, BoxError>;

/// A pool of connections.
pub(crate) type HttpClient = Client<TimeoutConnector<HttpsConnector<Route>>, Body>;

/// Returns a pool with the proxy, the TLS settings and the time limits of a config.
pub(crate) fn http_client(config: &Config) -> Result<HttpClient> {
    let tls = tls_settings(config)?;
    let route = route(config.proxy_url.as_ref(), &tls)?;
    let mut https = HttpsConnectorBuilder::new()
        .with_tls_config(tls)
        .https_or_http();
    if let Some(name) = config.tls_server_name.clone() {
        let name = name.try_into().context("invalid tls-server-name")?;
        https = https.with_server_name_resolver(FixedServerNameResolver::new(name));
    }
    let mut connector = TimeoutConnector::new(https.enable_http1().wrap_connector(route));
    connector.set_connect_timeout(config.connect_timeout);
    connector.set_read_timeout(config.read_timeout);
    connector.set_write_timeout(config.write_timeout);
    connector.set_reset_reader_on_write(config.reset_reader_on_write);
    Ok(Client::builder(TokioExecutor::new())
        .http1_max_buf_size(MAX_BUFFER)
        .build(connector))
}

fn route(proxy: Option<&Uri>, tls: &ClientConfig) -> Result<Route> {
    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    let Some(proxy) = proxy else {
        let direct = tcp.map_response(MaybeHttpsStream::Http);
        return Ok(Route::new(direct.map_err(BoxError::from)));
    };
    let address = with_port(proxy);
    let login = login_of(proxy);
    let name = address.to_string();
    let route = if matches!(proxy.scheme_str(), Some("socks5" | "socks5h")) {
        let mut socks = SocksV5::new(address, tcp);
        if let Some((user, password)) = login {
            socks = socks.with_auth(user, password);
        }
        let socks = socks.map_response(MaybeHttpsStream::Http);
        Route::new(socks.map_err(BoxError::from))
    } else {
        let mut tunnel = Tunnel::new(address, HttpsConnector::from((tcp, tls.clone())));
        if let Some((user, password)) = login {
            tunnel = tunnel.with_auth(basic_authorization(&user, &password)?);
        }
        Route::new(tunnel.map_err(BoxError::from))
    };
    let route = route.map_request(|server: Uri| with_port(&server));
    Ok(Route::new(route.map_err(move |error: BoxError| {
        BoxError::from(format!("proxy {name}: {}", error_chain(&*error)))
    })))
}

/// Returns the value of a header for basic authentication.
pub(super) fn basic_authorization(user: &str, password: &str) -> Result<HeaderValue> {
    let login = BASE64_STANDARD.encode(format!("{user}:{password}"));
    Ok(format!("Basic {login}").try_into()?)
}

/// Returns only the scheme, the host and the port of a URL.
fn with_port(url: &Uri) -> Uri {
    let scheme = url.scheme_str().unwrap_or_default();
    let host = url.host().unwrap_or_default();
    let address = format!("{scheme}://{host}:{}", port_of(url));
    address.parse().unwrap_or_default()
}

/// Returns the user and the password in a URL.
fn login_of(url: &Uri) -> Option<(String, String)> {
    let (login, _) = url.authority()?.as_str().rsplit_once('@')?;
    let (user, password) = login.split_once(':').unwrap_or((login, ""));
    let decode = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
    Some((decode(user), decode(password)))
}
