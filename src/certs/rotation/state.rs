//! The content of the CA Secret: the CA that issues, its successor, and the retired CAs.
//!
//! Reading never fails. It reports an invalid value and ignores it, and keeps every certificate
//! that can still be trusted. Writing returns the complete data of the Secret, so that equal bytes
//! mean "nothing to do".

use jiff::Timestamp;
use k8s_openapi::ByteString;

use crate::certs::{SecretData, bundle::Bundle, key::CertificateWithKey};

/// Certificate of the CA that issues.
pub(crate) const CURRENT_CRT: &str = "ca.crt";
/// Private key of the CA that issues.
pub(crate) const CURRENT_KEY: &str = "ca.key";
/// Certificate of the successor.
pub(crate) const NEXT_CRT: &str = "next.crt";
/// Private key of the successor.
pub(crate) const NEXT_KEY: &str = "next.key";
/// The time since which every live bundle has contained the successor, in RFC 3339.
pub(crate) const NEXT_PUBLISHED: &str = "next.published";
/// The certificates of the CAs that no longer issue and have not expired.
pub(crate) const RETIRED: &str = "retired.crt";

/// Every key of the Secret that the operator owns.
pub(crate) const ALL_KEYS: [&str; 6] = [
    CURRENT_CRT,
    CURRENT_KEY,
    NEXT_CRT,
    NEXT_KEY,
    NEXT_PUBLISHED,
    RETIRED,
];

/// The state of a rotation between two reconciles.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct CaState {
    /// Issues the serving certificates. Missing before the first CA is created, and after damage
    /// until a new CA is trusted.
    pub current: Option<CertificateWithKey>,
    /// Replaces the current CA when every live bundle contains it.
    pub next: Option<SuccessorCa>,
    /// The CAs that no longer issue. Their keys are deleted.
    pub(crate) retired: Bundle,
}

/// A CA that does not issue yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SuccessorCa {
    pub ca: CertificateWithKey,
    /// The time since which every live bundle has contained it.
    pub(crate) published: Option<Timestamp>,
}

impl CaState {
    /// The bundle to publish: every known CA, the oldest first. The order is the same in all phases
    /// of a rotation.
    pub(crate) fn bundle(&self) -> Bundle {
        let issuers = self
            .current
            .iter()
            .chain(self.next.iter().map(|next| &next.ca));
        let mut bundle = self.retired.clone();
        bundle.extend(issuers.map(|ca| ca.certificate().clone()));
        bundle
    }

    /// The complete data of the Secret.
    pub(crate) fn encode(&self) -> SecretData {
        let mut data = SecretData::new();
        let mut put = |key: &str, value: Vec<u8>| data.insert(key.to_owned(), ByteString(value));
        if let Some(current) = &self.current {
            put(CURRENT_CRT, current.certificate().to_pem().into_bytes());
            put(CURRENT_KEY, current.key().expose().to_vec());
        }
        if let Some(next) = &self.next {
            put(NEXT_CRT, next.ca.certificate().to_pem().into_bytes());
            put(NEXT_KEY, next.ca.key().expose().to_vec());
            if let Some(published) = next.published {
                put(NEXT_PUBLISHED, published.to_string().into_bytes());
            }
        }
        if !self.retired.is_empty() {
            put(RETIRED, self.retired.to_pem().into_bytes());
        }
        data
    }

    /// Reads the data of the Secret. Also returns a message for each invalid value.
    pub(crate) fn decode(data: &SecretData) -> (Self, Vec<String>) {
        let mut damage = Vec::new();
        let mut state = Self {
            retired: Bundle::from_live(value(data, RETIRED)),
            ..Self::default()
        };
        state.current = state.decode_ca(data, CURRENT_CRT, CURRENT_KEY, &mut damage);
        let published = str::from_utf8(value(data, NEXT_PUBLISHED)).ok();
        state.next = state
            .decode_ca(data, NEXT_CRT, NEXT_KEY, &mut damage)
            .map(|ca| SuccessorCa {
                ca,
                published: published.and_then(|published| published.parse().ok()),
            });
        (state, damage)
    }

    /// Reads a CA. If its key is unusable, the certificate is retired, because replicas may serve
    /// what it signed.
    fn decode_ca(
        &mut self,
        data: &SecretData,
        crt: &'static str,
        key: &'static str,
        damage: &mut Vec<String>,
    ) -> Option<CertificateWithKey> {
        if !data.contains_key(crt) && !data.contains_key(key) {
            return None;
        }
        match CertificateWithKey::read(data, [crt, key]) {
            Ok(ca) if ca.certificate().can_sign() => return Some(ca),
            Ok(_) => damage.push(format!("{crt} is not a CA certificate")),
            Err(error) => damage.push(error.to_string()),
        }
        let usable = Bundle::from_live(value(data, crt));
        let usable = usable.certificates().iter().filter(|one| one.can_sign());
        self.retired.extend(usable.cloned());
        None
    }
}

fn value<'a>(data: &'a SecretData, key: &str) -> &'a [u8] {
    data.get(key).map_or_default(|value| value.0.as_slice())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::certificates::{at, ca, serving_certificate};
    use proptest::prelude::*;

    fn full() -> CaState {
        CaState {
            current: Some(ca()),
            next: Some(SuccessorCa {
                ca: ca(),
                published: Some(at(1.5)),
            }),
            retired: [ca().certificate().clone()].into_iter().collect(),
        }
    }

    fn set(data: &mut SecretData, key: &str, value: &[u8]) {
        data.insert(key.into(), ByteString(value.to_vec()));
    }

    #[test]
    fn a_state_can_be_written_and_read() {
        let state = full();
        assert_eq!(CaState::decode(&state.encode()), (state.clone(), vec![]));
        assert_eq!(state.bundle().certificates().len(), 3);
        assert_eq!(
            CaState::decode(&SecretData::new()),
            (CaState::default(), vec![])
        );
    }

    #[test]
    fn a_ca_without_its_key_stays_trusted_and_does_not_issue() {
        let state = full();
        let current = state.current.clone().unwrap();
        for key in [
            None,
            Some(&b""[..]),
            Some(b"garbage"),
            Some(ca().key().expose()),
        ] {
            let mut data = state.encode();
            data.remove(CURRENT_KEY);
            if let Some(key) = key {
                set(&mut data, CURRENT_KEY, key);
            }
            let (read, damage) = CaState::decode(&data);
            assert_eq!(read.current, None);
            assert!(read.retired.has_certificate(current.certificate()));
            assert_eq!(damage.len(), 1);
            assert_eq!(read.next, state.next);
        }
    }

    #[test]
    fn a_certificate_that_is_no_ca_does_not_issue() {
        let issued = serving_certificate(&ca());
        let mut data = SecretData::new();
        let pem = issued.certificate().to_pem();
        set(&mut data, CURRENT_CRT, pem.as_bytes());
        set(&mut data, CURRENT_KEY, issued.key().expose());
        let (state, damage) = CaState::decode(&data);
        assert_eq!(state, CaState::default());
        assert_eq!(damage, ["ca.crt is not a CA certificate"]);
    }

    #[test]
    fn an_invalid_value_does_not_affect_the_others() {
        let state = full();
        let mut data = state.encode();
        set(&mut data, RETIRED, b"[{}]");
        set(&mut data, NEXT_PUBLISHED, b"yesterday");
        let (read, damage) = CaState::decode(&data);
        assert_eq!(read.current, state.current);
        assert_eq!(read.next.unwrap().published, None);
        assert!(read.retired.is_empty() && damage.is_empty());
    }

    #[test]
    fn no_message_contains_a_key() {
        let state = full();
        let key =
            String::from_utf8(state.current.as_ref().unwrap().key().expose().to_vec()).unwrap();
        let mut data = state.encode();
        set(&mut data, CURRENT_CRT, key.replace('\n', "").as_bytes());
        set(&mut data, RETIRED, key.as_bytes());
        let text = format!("{:?}", CaState::decode(&data));
        for line in key.lines().filter(|line| !line.starts_with('-')) {
            assert!(!text.contains(line), "{text}");
        }
    }

    proptest! {
        #[test]
        fn any_secret_can_be_read(values in proptest::collection::vec(proptest::collection::vec(any::<u8>(), 0..80), 6)) {
            let values = values.into_iter().map(ByteString);
            let data: SecretData = ALL_KEYS.iter().map(|key| (*key).to_owned()).zip(values).collect();
            let (state, _) = CaState::decode(&data);
            prop_assert_eq!(state.current, None);
        }
    }
}
