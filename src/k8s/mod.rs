//! Everything that talks to the API server. Of the operator, it knows only the names that its objects and Events have.

pub mod apply;
pub mod cache;
pub mod call;
pub mod client;
pub mod collection;
pub(crate) mod events;
#[cfg(test)]
pub mod fake_api;
pub mod health;
pub mod lease;
mod missing_kind;
pub(crate) mod object;
pub(crate) mod pod;
pub mod reflectors;
mod requests;
mod responses;
pub(crate) mod shared_call;
mod versions;
pub mod watch;

use crate::text::{error_chain, one_line};

/// Returns the message of the API server, or why it could not be reached, on one line.
pub fn error_message(error: &kube::Error) -> String {
    match error {
        kube::Error::Api(status) => one_line(&status.message),
        other => error_chain(other),
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use kube::{Client, Config, runtime::watcher};

    use super::*;

    #[tokio::test]
    async fn an_unreachable_server_is_reported_with_the_reason() {
        // Fails only if another test was first.
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let mut config = Config::new("http://127.0.0.1:1".parse().unwrap());
        config.default_retry = false;
        let client = Client::try_from(config).unwrap();
        let error = client.apiserver_version().await.unwrap_err();
        let reason = io::Error::from_raw_os_error(111).to_string();
        assert!(!error.to_string().contains(&reason), "{error}");
        assert!(error_message(&error).ends_with(&reason));
        let watch = error_chain(&watcher::Error::InitialListFailed(error));
        assert!(watch.ends_with(&reason), "{watch}");
        assert_eq!(watch.matches("client error (Connect)").count(), 1);
    }

    #[test]
    fn an_answer_is_reported_by_its_message() {
        let status = kube::core::Status::failure("no room\nleft", "Full");
        let error = kube::Error::Api(Box::new(status));
        assert_eq!(error_message(&error), "no room left");
    }
}
