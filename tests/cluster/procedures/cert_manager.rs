//! The chart with the real cert-manager: `certs/cert-manager/README.md`. Each test counts the lost
//! calls of both webhooks. `make test-cert-manager` runs them, because cert-manager needs Go.

use std::time::Instant;

use anyhow::{Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::certificates::{MODE_PATIENCE, leave_mode};
use super::real_cert_manager::CertManager;
use super::release::{RESTART, Release};
use crate::offline::docs::pages::commands;
use crate::support::helm::Helm;
use crate::support::issuer::{CONFIGURATIONS, ENDPOINTS, live_bundle, trust_only};
use crate::support::kinds::{SECRET, text};
use crate::support::load::{Called, Load};
use crate::support::user::User;

/// The calls per second of each webhook.
const RATE: u32 = 25;
const CA_SECRET: &str = "sriov-operator-cert-manager-ca";
const WITH_CERT_MANAGER: &str = "\
    --set operator.admissionControllers.certificates.certManager.enabled=true \
    --set operator.admissionControllers.certificates.certManager.generateSelfSigned=true";

/// The calls of one webhook.
struct Calls {
    called: Called,
    load: Load,
    since: Instant,
}

impl Calls {
    async fn start(admin: &User, called: Called) -> Result<Self> {
        let load = Load::start_for(admin, RATE, called).await?;
        let since = Instant::now();
        Ok(Self {
            called,
            load,
            since,
        })
    }

    async fn of_both(admin: &User) -> Result<[Self; 2]> {
        let operator_webhook = Self::start(admin, Called::OperatorWebhook).await?;
        Ok([
            operator_webhook,
            Self::start(admin, Called::Injector).await?,
        ])
    }

    /// Stops the calls, and fails if one was lost.
    async fn stop(self) -> Result<()> {
        let tally = self.load.stop().await;
        let seconds = self.since.elapsed().as_secs_f32();
        print!("{:?} in {seconds:.0} s: ", self.called);
        tally.has_no_failures(1)
    }
}

async fn stop_all(calls: [Calls; 2]) -> Result<()> {
    let [one, other] = calls;
    tokio::try_join!(one.stop(), other.stop()).map(drop)
}

async fn install(release: &mut Release, values: &str) -> Result<()> {
    release.follow(&["e2e:create-namespace"]).await?;
    let install = commands("e2e:install")?;
    release
        .run(&format!("{} {values}\n", install.trim_end()))
        .await?;
    release.follow(&["e2e:wait"]).await
}

async fn read(admin: &User, secret: &str, key: &str) -> Result<String> {
    let secret = admin.must_get(SECRET, secret).await?;
    let pem = STANDARD.decode(text(&secret, &format!("/data/{key}")))?;
    ensure!(!pem.is_empty(), "{key} is empty");
    Ok(String::from_utf8(pem)?)
}

/// Waits until cert-manager has a CA that differs from `old`.
async fn next_ca(release: &mut Release, old: &str) -> Result<String> {
    let read_new = async |admin: &User| {
        let ca = read(admin, CA_SECRET, "tls.crt").await?;
        ensure!(ca != old, "the CA is the old one");
        Ok(ca)
    };
    release.until("a new CA", read_new).await
}

/// Renews both certificates, and waits until they are from this CA, and the bundles contain it.
async fn renew(release: &mut Release, ca: &str) -> Result<()> {
    release.follow(&["e2e:renew-certificates"]).await?;
    let is_renewed = async |admin: &User| {
        for (_, name) in ENDPOINTS {
            ensure!(
                read(admin, name, "ca.crt").await? == ca,
                "{name} has another CA"
            );
        }
        for (kind, name) in CONFIGURATIONS {
            ensure!(
                live_bundle(admin, kind, name).await?.contains(ca),
                "{name} lacks the CA"
            );
        }
        Ok(())
    };
    release.until("the renewal", is_renewed).await?;
    release.run("kubectl sriov status --wait").await
}

/// Turns a webhook off and on, while the calls of the other one continue.
async fn toggle(release: &mut Release, calls: Calls, mark: &str) -> Result<Calls> {
    let called = calls.called;
    calls.stop().await?;
    release.follow(&[mark, "e2e:wait"]).await?;
    release
        .run(&commands(mark)?.replace("false", "true"))
        .await?;
    release.follow(&["e2e:wait"]).await?;
    Calls::start(release.admin(), called).await
}

async fn take_all_steps(serving: &str) -> Result<()> {
    let mut release = Release::missing(Helm::Four).await?;
    let admin = &release.admin().clone();
    let _cert_manager = CertManager::start(&release.cluster, false).await?;
    let serving = format!("--set operator.admissionControllers.serving={serving}");
    install(&mut release, &format!("{WITH_CERT_MANAGER} {serving}")).await?;
    let [operator_webhook, injector] = Calls::of_both(admin).await?;

    let first_ca = next_ca(&mut release, "").await?;
    renew(&mut release, &first_ca).await?;

    admin.delete(SECRET, CA_SECRET).await?;
    let second_ca = next_ca(&mut release, &first_ca).await?;
    renew(&mut release, &second_ca).await?;
    release.follow(&["e2e:replace-bundles"]).await?;
    trust_only(admin, &second_ca, MODE_PATIENCE).await?;

    let injector = toggle(&mut release, injector, "e2e:turn-off-injector").await?;
    let mark = "e2e:turn-off-operator-webhook";
    let operator_webhook = toggle(&mut release, operator_webhook, mark).await?;

    leave_mode(&mut release, None).await?;
    release
        .follow(&["e2e:use-cert-manager", "e2e:wait"])
        .await?;
    // The return to self-signed certificates has deleted the CA, so nobody trusts it again.
    let third_ca = next_ca(&mut release, &second_ca).await?;
    trust_only(admin, &third_ca, MODE_PATIENCE).await?;
    stop_all([operator_webhook, injector]).await
}

#[tokio::test]
#[ignore = "needs cert-manager: make test-cert-manager"]
async fn no_step_loses_a_call_of_the_operator_pods() -> Result<()> {
    take_all_steps("in-process").await
}

#[tokio::test]
#[ignore = "needs cert-manager: make test-cert-manager"]
async fn no_step_loses_a_call_of_dedicated_servers() -> Result<()> {
    take_all_steps("dedicated").await
}

/// Replaces the replica. With `PREVIOUS_OPERATOR`, this is an upgrade from that program.
async fn roll_out(release: &mut Release) -> Result<()> {
    release.run(RESTART).await?;
    let has_all_bundles = async |admin: &User| {
        let (kind, name) = CONFIGURATIONS[1];
        let live = admin.must_get(kind, name).await?;
        let bundle =
            |entry| text(&live, &format!("/webhooks/{entry}/clientConfig/caBundle")).to_owned();
        ensure!(bundle(3) == bundle(0), "the last entry lacks the bundle");
        Ok(())
    };
    release.until("the entries", has_all_bundles).await?;
    release.run("kubectl sriov status --wait").await
}

#[tokio::test]
#[ignore = "needs cert-manager: make test-cert-manager"]
async fn no_call_is_lost_in_a_rollout_or_when_the_secrets_go_with_their_certificates() -> Result<()>
{
    let mut release = Release::missing(Helm::Four).await?;
    let _cert_manager = CertManager::start(&release.cluster, true).await?;
    release.cluster.start_controller_manager()?;
    install(&mut release, WITH_CERT_MANAGER).await?;
    let calls = Calls::of_both(release.admin()).await?;
    roll_out(&mut release).await?;
    leave_mode(&mut release, None).await?;
    stop_all(calls).await
}

#[tokio::test]
#[ignore = "it is the counterpart of a test with cert-manager: make test-cert-manager"]
async fn no_call_is_lost_in_a_rollout_with_self_signed_certificates() -> Result<()> {
    let mut release = Release::installed(Helm::Four).await?;
    let calls = Calls::of_both(release.admin()).await?;
    roll_out(&mut release).await?;
    stop_all(calls).await
}
