//! The changes of the certificate mode: `docs/operate/certificates.md` and the pages in `certs`.

use std::time::Duration;

use anyhow::{Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::release::Release;
use crate::support::helm::Helm;
use crate::support::issuer::{Issuer, Role, StandIn, trust_only};
use crate::support::kinds::{SECRET, text};
use crate::support::load::Load;
use crate::support::manifests;
use crate::support::user::User;
use crate::support::wait::{PATIENCE, eventually};

/// Several reconciles follow each other, with the waits of a real cluster between them.
pub(super) const MODE_PATIENCE: Duration = PATIENCE.saturating_mul(4);

async fn create_crds_of_cert_manager(admin: &User) -> Result<()> {
    let crds = [("Issuer", "issuers"), ("Certificate", "certificates")]
        .map(|(kind, plural)| manifests::stand_in("cert-manager.io", kind, plural, "Namespaced"));
    manifests::apply(admin, &crds).await
}

/// Returns to the self-signed mode. The stand-in of cert-manager ends with the Certificates.
pub(super) async fn leave_mode(release: &mut Release, cert_manager: Option<StandIn>) -> Result<()> {
    release.follow(&["test:use-self-signed"]).await?;
    drop(cert_manager);
    release
        .follow(&["test:delete-old-secrets", "e2e:wait"])
        .await?;
    let admin = release.admin();
    let ca = eventually(PATIENCE, "the CA of the operator", async || {
        let secret = admin.must_get(SECRET, "sriov-operator-ca").await?;
        Ok(STANDARD.decode(text(&secret, "/data/ca.crt"))?)
    })
    .await?;
    trust_only(admin, &String::from_utf8(ca)?, MODE_PATIENCE).await
}

#[tokio::test]
async fn no_call_fails_on_the_way_to_cert_manager_and_back() -> Result<()> {
    let mut release = Release::installed(Helm::Four).await?;
    let admin = &release.admin().clone();
    create_crds_of_cert_manager(admin).await?;
    let load = Load::start(admin, 10).await?;

    let issuer = Issuer::new("cert-manager")?;
    let ca = issuer.bundle();
    // cert-manager writes the Secrets before the first new replica starts.
    let cert_manager = StandIn::start(admin, Role::CertManager, issuer);
    release
        .follow(&["e2e:use-cert-manager", "e2e:wait"])
        .await?;
    trust_only(admin, &ca, MODE_PATIENCE).await?;

    leave_mode(&mut release, Some(cert_manager)).await?;
    load.stop().await.has_no_failures(1)
}

#[tokio::test]
async fn no_call_fails_on_the_way_to_provided_certificates_and_back() -> Result<()> {
    let mut release = Release::installed(Helm::Four).await?;
    let admin = &release.admin().clone();
    let load = Load::start(admin, 10).await?;
    let steps = [
        "e2e:create-certificates",
        "e2e:provide-ca",
        "e2e:provide-certificates",
        "e2e:wait",
    ];
    release.follow(&steps).await?;
    let ca = std::fs::read_to_string(release.shell.home().join("ca.crt"))?;
    trust_only(admin, &ca, MODE_PATIENCE).await?;

    // cert-manager would replace the Secrets, and no new replica would become ready.
    create_crds_of_cert_manager(admin).await?;
    let direct = release.follow(&["e2e:use-cert-manager"]).await;
    let error = direct.err().map_or_default(|it| it.to_string());
    ensure!(error.contains("First upgrade with"), "{error}");

    release.follow(&["test:keep-secrets"]).await?;
    leave_mode(&mut release, None).await?;
    load.stop().await.has_no_failures(1)
}
