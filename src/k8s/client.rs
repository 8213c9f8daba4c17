//! Creates the clients for the API server.

use kube::{Client, Config, client::ClientBuilder};
use tower::util::{MapRequestLayer, MapResponseLayer};

use super::{requests::escape_apply, responses::clean_response};

/// Creates a client whose requests and responses are decodable, whatever text a user has put into an object.
pub fn create_client(config: Config) -> Result<Client, kube::Error> {
    Ok(ClientBuilder::try_from(config)?
        .with_layer(&MapRequestLayer::new(escape_apply))
        .with_layer(&MapResponseLayer::new(clean_response))
        .build())
}
