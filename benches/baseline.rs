//! The baseline: a process with the listener of the operator, whose handler reads the body and
//! returns a constant.
//!
//! The constant is the answer of the operator, so that both send the same bytes. The difference
//! between both is the cost of the decision.

use std::{path::Path, sync::Arc, time::Duration};

use anyhow::{Context, Result};
use arc_swap::ArcSwap;
use axum::{Router, body::Bytes, routing::any};
use rustls::{
    crypto::aws_lc_rs,
    pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer},
    sign::{CertifiedKey, SingleCertAndKey},
};
use sriov_operator::{
    internals::Metrics, internals::TlsSettings, internals::server,
    internals::server::ListenerMetrics, internals::server::ServerOptions,
    internals::server::ServerShutdown, internals::server::configure_tls,
};
use tempfile::TempDir;
use tokio_util::sync::CancellationToken;

use crate::{
    load::Target,
    support::{
        dockerfile::FinalStage,
        process::{Launch, Process},
        wait::eventually,
    },
};

const NAME: &str = "baseline.bench.svc";
/// The path that sets the constant.
const CONSTANT: &str = "/constant";

/// The running process.
pub(crate) struct Baseline {
    pub(crate) target: Target,
    pub(crate) process: Process,
    _directory: TempDir,
}

impl Baseline {
    /// Sets the constant to the answer of `target` to this review, and returns it.
    pub(crate) async fn answers_like(
        &self,
        target: &Target,
        path: &str,
        review: &[u8],
    ) -> Result<String> {
        let answer = target.ask(path, review).await?;
        self.target.ask(CONSTANT, answer.as_bytes()).await?;
        Ok(answer)
    }

    /// Starts the process.
    pub(crate) async fn start() -> Result<Self> {
        let directory = tempfile::tempdir()?;
        let process = Process::start(Launch {
            name: "baseline",
            program: &std::env::current_exe()?,
            arguments: vec![
                "baseline".to_owned(),
                directory.path().display().to_string(),
            ],
            environment: FinalStage::read()?.environment,
            log: directory.path().join("log"),
        })?;
        let address = eventually(Duration::from_secs(10), "the baseline", async || {
            std::fs::read_to_string(directory.path().join("address")).context("no address yet")
        })
        .await?;
        let bundle = std::fs::read(directory.path().join("bundle"))?;
        Ok(Self {
            target: Target::new(address.parse()?, NAME, &bundle)?,
            process,
            _directory: directory,
        })
    }
}

/// Runs the server in the new process, until the process is killed.
pub(crate) fn serve(directory: &Path) -> Result<()> {
    // This fails only if a provider is installed already.
    let _ = aws_lc_rs::default_provider().install_default();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()?;
    let pair = rcgen::generate_simple_self_signed([NAME.to_owned()])?;
    let key = PrivateKeyDer::from(PrivatePkcs8KeyDer::from(pair.signing_key.serialize_der()));
    let chain = vec![pair.cert.der().clone()];
    let certified = CertifiedKey::from_der(chain, key, &aws_lc_rs::default_provider())?;
    let settings = TlsSettings {
        tls12: true,
        cipher_suites: Vec::new(),
        groups: Vec::new(),
    };
    let resolver = Arc::new(SingleCertAndKey::from(certified));
    let tls = Arc::new(ArcSwap::new(configure_tls(&settings, None, resolver)?));
    runtime.block_on(async {
        let listener = server::bind(Some([127, 0, 0, 1].into()), 0)?;
        let address = listener.local_addr()?.to_string();
        std::fs::write(directory.join("bundle"), pair.cert.pem())?;
        std::fs::write(directory.join("unfinished"), address)?;
        std::fs::rename(directory.join("unfinished"), directory.join("address"))?;
        let constant = Arc::new(ArcSwap::from_pointee(Bytes::new()));
        let answer = {
            let constant = Arc::clone(&constant);
            move |body: Bytes| async move {
                std::hint::black_box(body);
                let constant = Bytes::clone(&constant.load());
                ([("content-type", "application/json")], constant)
            }
        };
        let change = move |body: Bytes| async move { constant.store(Arc::new(body)) };
        let router = Router::new()
            .route(CONSTANT, any(change))
            .fallback(any(answer));
        server::serve(
            listener,
            Some(tls),
            router,
            ServerShutdown {
                leaving: CancellationToken::new(),
                stop: CancellationToken::new(),
            },
            ServerOptions::default(),
            ListenerMetrics::new(&Metrics::new(), "baseline"),
        )
        .await?;
        Ok(())
    })
}
