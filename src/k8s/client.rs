//! Creates the clients for the API server.

use std::sync::Arc;

use anyhow::Result;
use http::{HeaderValue, Request, Response, header::AUTHORIZATION};
use http_body_util::Limited;
use kube::{
    Client, Config,
    client::{AuthError, Body, ConfigExt, retry::RetryPolicy},
};
use tower::{BoxError, ServiceBuilder, filter::AsyncFilterLayer, retry::RetryLayer};
use tower_http::decompression::DecompressionLayer;

use super::{
    not_found::NameMissingKind,
    requests::escape_apply,
    responses::clean_response,
    transport::{connector::http_client, exec::ExecLogin, oidc::OidcLogin},
};

/// A source of tokens that expire.
pub(crate) enum Login {
    Oidc(OidcLogin),
    Exec(Box<ExecLogin>),
}

impl Login {
    async fn authorization(&self) -> Result<HeaderValue> {
        match self {
            Self::Oidc(login) => login.authorization().await,
            Self::Exec(login) => login.authorization().await,
        }
    }
}

/// Creates a client whose requests and responses are decodable, whatever text a user has put into
/// an object. It can send the token of a login. A response fails after `max_bytes` inflated bytes.
pub(crate) fn create_client(
    config: &Config,
    login: Option<Login>,
    max_bytes: usize,
) -> Result<Client> {
    let retry = RetryLayer::new(RetryPolicy::server_retry());
    let login = login.map(Arc::new).map(|login| {
        AsyncFilterLayer::new(move |mut request: Request<Body>| {
            let login = Arc::clone(&login);
            async move {
                let header = login.authorization().await?;
                request.headers_mut().insert(AUTHORIZATION, header);
                Ok::<_, BoxError>(request)
            }
        })
    });
    let credentials = config.auth_layer().map_err(|error| match error {
        kube::Error::Auth(error) => anyhow::Error::from_boxed(without_command(error.into())),
        other => other.into(),
    });
    let service = ServiceBuilder::new()
        .layer_fn(NameMissingKind)
        .map_err(without_command)
        .map_response(clean_response)
        .map_response(move |it: Response<_>| it.map(|body| Limited::new(body, max_bytes)))
        .layer(DecompressionLayer::new().gzip(!config.disable_compression))
        .map_request(escape_apply)
        .layer(config.base_uri_layer())
        .option_layer(config.default_retry.then_some(retry))
        .option_layer(login)
        .option_layer(credentials?)
        .layer(config.extra_headers_layer()?)
        .map_err(BoxError::from)
        .service(http_client(config)?);
    Ok(Client::new(service, &config.default_namespace))
}

/// Replaces the error about the command of an `auth-provider`, which quotes the arguments and the
/// output.
fn without_command(error: BoxError) -> BoxError {
    match error.downcast_ref() {
        Some(AuthError::AuthExecRun { .. }) => {
            "the login command of the kubeconfig has failed".into()
        }
        _ => error,
    }
}
