//! Creates the clients for the API server.

use std::sync::Arc;

use anyhow::Result;
use http::{Request, header::AUTHORIZATION};
use kube::{
    Client, Config,
    client::{Body, ConfigExt, retry::RetryPolicy},
};
use tower::{BoxError, ServiceBuilder, filter::AsyncFilterLayer, retry::RetryLayer};

use super::{
    requests::escape_apply,
    responses::clean_response,
    transport::{connector::http_client, oidc::OidcLogin},
};

/// Creates a client whose requests and responses are decodable, whatever text a user has put into an object.
#[allow(clippy::needless_pass_by_value, reason = "the signature is released")]
pub fn create_client(config: Config) -> Result<Client, kube::Error> {
    create_client_with_login(&config, None).map_err(|error| kube::Error::Service(error.into()))
}

/// Creates a client like [`create_client`] that can send the token of an OIDC login.
pub(super) fn create_client_with_login(
    config: &Config,
    login: Option<OidcLogin>,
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
    let service = ServiceBuilder::new()
        .map_response(clean_response)
        .map_request(escape_apply)
        .layer(config.base_uri_layer())
        .option_layer(config.default_retry.then_some(retry))
        .option_layer(login)
        .option_layer(config.auth_layer()?)
        .layer(config.extra_headers_layer()?)
        .map_err(BoxError::from)
        .service(http_client(config)?);
    Ok(Client::new(service, &config.default_namespace))
}
