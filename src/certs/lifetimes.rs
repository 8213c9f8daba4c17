//! The validity of certificates, and when they are renewed. The caller passes the wall-clock time.

use std::time::Duration;

use jiff::Timestamp;

use crate::base::time::{before, span};

/// The time from `notBefore` to the moment of issuing. A verifier whose clock is slightly slow
/// therefore accepts the certificate. This time does not count towards the lifetime.
pub(crate) const BACKDATE: Duration = Duration::from_secs(300);

/// The longest delay between two reconciles of the certificates.
pub(crate) const MAX_CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// The validity period of a certificate. The period includes both ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Validity {
    pub not_before: Timestamp,
    pub not_after: Timestamp,
}

impl Validity {
    /// Returns whether the certificate is valid at `now`.
    pub(crate) fn is_valid_at(&self, now: Timestamp) -> bool {
        self.not_before <= now && now <= self.not_after
    }

    /// The start of the last third of the lifetime. Renewal starts here.
    pub(crate) fn renew_at(&self) -> Timestamp {
        before(self.not_after, self.lifetime() / 3)
    }

    /// The start of the last sixth of the lifetime. From here on, renewal does not wait.
    pub(crate) fn urgent_at(&self) -> Timestamp {
        before(self.not_after, self.lifetime() / 6)
    }

    /// The time from issuing to expiry. Certificates of other issuers may be shorter than
    /// [`BACKDATE`]. For them, the whole period counts.
    fn lifetime(&self) -> Duration {
        let whole = span(self.not_before, self.not_after);
        match whole.checked_sub(BACKDATE) {
            Some(rest) if !rest.is_zero() => rest,
            _ => whole,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::time::after;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    fn issued(second: i64, lifetime: i64) -> Validity {
        Validity {
            not_before: before(at(second), BACKDATE),
            not_after: at(second + lifetime),
        }
    }

    #[test]
    fn the_last_third_counts_from_issuing_and_not_from_the_backdated_start() {
        let validity = issued(1_000_000, 60);
        assert_eq!(validity.renew_at(), at(1_000_040));
        assert_eq!(validity.urgent_at(), at(1_000_050));
    }

    #[test]
    fn a_certificate_shorter_than_the_backdating_is_measured_as_a_whole() {
        let validity = Validity {
            not_before: at(0),
            not_after: at(90),
        };
        assert_eq!(validity.renew_at(), at(60));
    }

    #[test]
    fn both_ends_belong_to_the_validity_and_nothing_beyond() {
        let validity = issued(1_000, 10);
        assert!(validity.is_valid_at(at(700)));
        assert!(validity.is_valid_at(at(1_010)));
        assert!(!validity.is_valid_at(at(699)));
        assert!(!validity.is_valid_at(after(at(1_010), Duration::from_millis(1))));
    }

    #[test]
    fn time_ends_instead_of_overflowing() {
        assert_eq!(after(Timestamp::MAX, Duration::MAX), Timestamp::MAX);
        assert_eq!(before(Timestamp::MIN, Duration::MAX), Timestamp::MIN);
        assert_eq!(after(at(0), Duration::MAX), Timestamp::MAX);
        assert_eq!(span(at(5), at(3)), Duration::ZERO);
    }
}
