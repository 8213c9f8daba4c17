//! Calls a webhook through its Service, as the API server does.
//!
//! The operator registers a webhook only after such a call, so that no request fails during an
//! installation: a new Service works only when the pods are ready and every node knows the
//! endpoints.

use std::{
    error::Error as StdError,
    io::{self, ErrorKind},
    net::SocketAddr,
    pin::pin,
    sync::Arc,
    time::Duration,
};

use http::{
    Request, StatusCode,
    header::{CONTENT_TYPE, HOST},
};
use hyper::client::conn::http1::handshake;
use hyper_util::rt::TokioIo;
use rustls::{
    AlertDescription, CertificateError, ClientConfig, Error,
    client::danger::{ServerCertVerified, ServerCertVerifier},
    crypto::{WebPkiSupportedAlgorithms, aws_lc_rs},
    pki_types::{CertificateDer, ServerName, UnixTime},
};
use serde_json::json;
use tokio::{net::TcpStream, time::timeout};
use tokio_rustls::TlsConnector;

use super::{
    bundle::Bundle, certificate::Certificate, names::ServiceName,
    serving_certificate::CertificateChain, signatures::verify_signatures,
};
use crate::base::time;

/// The time limit of a call. If no node knows the endpoints yet, there is no answer.
const TIME_LIMIT: Duration = Duration::from_secs(2);

/// The reason why a call failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WebhookCallError {
    /// No pod is ready. The API server notices this at once.
    #[error("the Service has no ready pod")]
    Refused,
    /// There was no answer in time.
    #[error("no answer within {TIME_LIMIT:?}")]
    TimedOut,
    #[error("the webhook answered with status 404 Not Found")]
    UnknownPath,
    #[error("{0}")]
    Failed(String),
}

/// Sends a review of a deletion, which every webhook allows, to `path` of the webhook. `address` is
/// the cluster IP of the Service. The certificate must be valid for `service`, and `bundle` must
/// verify it if there is one.
pub(crate) async fn call_webhook(
    address: SocketAddr,
    service: &ServiceName,
    path: &str,
    bundle: Option<Bundle>,
) -> Result<(), WebhookCallError> {
    let error = match timeout(TIME_LIMIT, send(address, service, path, bundle)).await {
        Err(_) => return Err(WebhookCallError::TimedOut),
        Ok(Ok(StatusCode::OK)) => return Ok(()),
        Ok(Ok(StatusCode::NOT_FOUND)) => return Err(WebhookCallError::UnknownPath),
        Ok(Ok(status)) => {
            return Err(WebhookCallError::Failed(format!(
                "the webhook answered with status {status}"
            )));
        }
        Ok(Err(error)) => error,
    };
    let mut cause: Option<&(dyn StdError + 'static)> = Some(&*error);
    while let Some(next) = cause {
        match next.downcast_ref::<io::Error>() {
            Some(error) if error.kind() == ErrorKind::ConnectionRefused => {
                return Err(WebhookCallError::Refused);
            }
            // With --client-ca-file, only the API server has a certificate that the webhook
            // accepts.
            Some(error) if is_client_rejected(error) => return Ok(()),
            _ => cause = next.source(),
        }
    }
    Err(WebhookCallError::Failed(error.to_string()))
}

async fn send(
    address: SocketAddr,
    service: &ServiceName,
    path: &str,
    bundle: Option<Bundle>,
) -> Result<StatusCode, Box<dyn StdError + Send + Sync>> {
    let stream = TcpStream::connect(address).await?;
    let provider = Arc::new(aws_lc_rs::default_provider());
    let algorithms = provider.signature_verification_algorithms;
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(ApiServerVerifier {
            service: service.clone(),
            bundle,
            algorithms,
        }))
        .with_no_client_auth();
    let name = ServerName::try_from(service.server_name())?;
    let stream = TlsConnector::from(Arc::new(config))
        .connect(name, stream)
        .await?;
    let (mut sender, connection) = handshake(TokioIo::new(stream)).await?;
    let request = Request::post(format!("{path}?timeout=2s"))
        .header(HOST, service.server_name())
        .header(CONTENT_TYPE, "application/json")
        .body(review(service))?;
    let mut answer = pin!(sender.send_request(request));
    let answer = tokio::select! {
        answer = &mut answer => answer,
        // If the connection fails, this error is also the error of the answer.
        _ = connection => answer.await,
    };
    Ok(answer?.status())
}

/// A review that every webhook allows.
fn review(service: &ServiceName) -> String {
    json!({
        "apiVersion": "admission.k8s.io/v1",
        "kind": "AdmissionReview",
        "request": {
            "uid": "sriov-operator-registration",
            "kind": { "group": "", "version": "v1", "kind": "Pod" },
            "resource": { "group": "", "version": "v1", "resource": "pods" },
            "name": "registration",
            "namespace": service.namespace,
            "operation": "DELETE",
            "userInfo": {},
            "object": null,
            "oldObject": null,
            "dryRun": true,
        },
    })
    .to_string()
}

fn is_client_rejected(error: &io::Error) -> bool {
    let error = error.get_ref().and_then(|error| error.downcast_ref());
    matches!(
        error,
        Some(Error::AlertReceived(AlertDescription::CertificateRequired))
    )
}

/// Accepts the certificates that the API server accepts.
#[derive(Debug)]
struct ApiServerVerifier {
    service: ServiceName,
    bundle: Option<Bundle>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for ApiServerVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let certificates: Result<Vec<_>, _> = [end_entity]
            .into_iter()
            .chain(intermediates)
            .map(|one| Certificate::parse(one.clone().into_owned()))
            .collect();
        let certificates = certificates.map_err(|_| CertificateError::BadEncoding)?;
        CertificateChain::new(certificates)
            .and_then(|chain| chain.verify(&self.service, self.bundle.as_ref(), time::now()))
            .map_err(|error| Error::General(error.to_string()))?;
        Ok(ServerCertVerified::assertion())
    }

    verify_signatures!();
}

#[cfg(test)]
mod tests {
    use rustls::ServerConfig;
    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        net::TcpListener,
    };
    use tokio_rustls::TlsAcceptor;

    use super::*;
    use crate::{
        certs::key::CertificateWithKey,
        testing::certificates::{HOUR, operator_service},
    };

    /// Serves one call with a certificate of `ca`.
    async fn serve(ca: &CertificateWithKey, answer: &'static str) -> SocketAddr {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
        let address = listener.local_addr().unwrap();
        let certificate = ca.issue(&operator_service(), time::now(), HOUR);
        let key = Arc::clone(certificate.unwrap().certified_key());
        let config = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(rustls::sign::SingleCertAndKey::from(key)));
        tokio::spawn(async move {
            let (stream, _) = listener.accept().await.unwrap();
            let mut stream = TlsAcceptor::from(Arc::new(config)).accept(stream).await?;
            let mut request = [0; 4096];
            let length = stream.read(&mut request).await?;
            let request = String::from_utf8_lossy(&request[..length]).into_owned();
            assert!(request.starts_with("POST /mutate?timeout=2s HTTP/1.1\r\n"));
            stream.write_all(answer.as_bytes()).await
        });
        address
    }

    #[tokio::test]
    async fn a_call_succeeds_only_with_a_trusted_certificate_and_an_answer() {
        let new = || CertificateWithKey::new_ca(time::now(), HOUR).unwrap();
        let ca = new();
        let untrusted_ca = new();
        let bundle = |ca: &CertificateWithKey| [ca.certificate().clone()].into_iter().collect();
        let call = async |address, bundle| {
            let result = call_webhook(address, &operator_service(), "/mutate", bundle).await;
            result.map_err(|error| error.to_string())
        };
        let ok = "HTTP/1.1 200 OK\r\n\r\n";
        assert_eq!(call(serve(&ca, ok).await, Some(bundle(&ca))).await, Ok(()));
        assert_eq!(call(serve(&ca, ok).await, None).await, Ok(()));
        let untrusted = call(serve(&ca, ok).await, Some(bundle(&untrusted_ca))).await;
        assert!(untrusted.unwrap_err().contains("does not verify"));
        let unavailable = serve(&ca, "HTTP/1.1 503 Service Unavailable\r\n\r\n").await;
        assert!(call(unavailable, None).await.unwrap_err().contains("503"));
        let closed = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
        let address = closed.local_addr().unwrap();
        drop(closed);
        assert_eq!(
            call(address, None).await.unwrap_err(),
            "the Service has no ready pod"
        );
    }
}
