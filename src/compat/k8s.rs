//! The released shortcuts for requests.

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::coordination::v1::Lease;
use kube::{Client, Config};
use serde_json::Value;

use crate::k8s::{
    apply::{Applier, ApplyOutcome, Error},
    client::create_client_with_login,
};

#[doc(hidden)]
impl Applier {
    pub async fn apply(&self, rendering: &Value) -> Result<ApplyOutcome, Error> {
        self.apply_to(rendering, None).await
    }
}

/// Creates a client whose requests and responses are decodable, whatever text a user has put into
/// an object.
#[allow(clippy::needless_pass_by_value, reason = "the signature is released")]
pub fn create_client(config: Config) -> Result<Client, kube::Error> {
    create_client_with_login(&config, None).map_err(|error| kube::Error::Service(error.into()))
}

/// Returns the holder of a Lease that has not expired. This compares the clock of the holder with
/// `now`.
pub fn current_holder(lease: &Lease, now: Timestamp) -> Option<String> {
    let spec = lease.spec.as_ref()?;
    let holder = spec
        .holder_identity
        .clone()
        .filter(|holder| !holder.is_empty())?;
    let renewed = spec.renew_time.as_ref()?.0;
    let lasts = SignedDuration::from_secs(spec.lease_duration_seconds?.into());
    (now.duration_since(renewed) < lasts).then_some(holder)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_is_held_until_it_expires() {
        let lease = |holder: &str, renewed: &str| -> Lease {
            let spec = serde_json::json!({"holderIdentity": holder, "leaseDurationSeconds": 15, "renewTime": renewed});
            serde_json::from_value(serde_json::json!({"metadata": {}, "spec": spec})).unwrap()
        };
        let now: Timestamp = "2026-01-01T00:00:20Z".parse().unwrap();
        for (holder, renewed, expected) in [
            ("a", "2026-01-01T00:00:06.000000Z", Some("a")),
            ("a", "2026-01-01T00:00:05.000000Z", None),
            ("", "2026-01-01T00:00:19.000000Z", None),
        ] {
            let found = current_holder(&lease(holder, renewed), now);
            assert_eq!(found.as_deref(), expected, "{holder} {renewed}");
        }
        assert_eq!(current_holder(&Lease::default(), now), None);
    }
}
