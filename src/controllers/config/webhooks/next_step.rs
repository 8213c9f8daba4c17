//! Decides the next step of a webhook whose backend or issuer changes. The caller performs it.
//!
//! ```text
//! the old backend answers:  WaitForCertificate -> WaitForBundle -> WaitForBackend -> MoveService
//! the new backend answers:  KeepOldCas -> RemoveOldCas -> KeepOldBackend -> Done
//! ```
//!
//! The Service moves only to a backend that each API server trusts. A CA or a backend goes only
//! when no call can need it. If only the issuer changes, the first line has nothing to do.

use std::time::Duration;

/// Everything that decides the next step.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct StepInput<'a> {
    /// The wanted backend, while the Service leads to another one.
    pub(super) new_backend: Option<NewBackend<'a>>,
    /// The time until every API server accepts the certificate without the old CAs. `None` while a
    /// live bundle lacks its CA.
    pub(super) settles_in: Option<Duration>,
    /// True if a bundle has CAs of an earlier issuer.
    pub(super) has_old_cas: bool,
    /// The time since the last `MoveService` or `RemoveOldCas`.
    pub(super) since_move: Option<Duration>,
    pub(super) settle_time: Duration,
    pub(super) shutdown_delay: Duration,
}

/// What the wanted backend lacks, in the words of the condition `Ready`.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct NewBackend<'a> {
    pub(super) missing_certificate: Option<&'a str>,
    /// True if the configurations may get the new CA before that certificate exists.
    pub(super) can_change_issuer_first: bool,
    pub(super) missing_pods: Option<&'a str>,
}

/// A step, with what it waits for or with its remaining time. `None` is a time that is not known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NextStep<'a> {
    /// Like `WaitForCertificate`, but no object may change meanwhile.
    Block(&'a str),
    WaitForCertificate(&'a str),
    WaitForBundle(Option<Duration>),
    WaitForBackend(&'a str),
    MoveService,
    KeepOldCas(Option<Duration>),
    RemoveOldCas,
    /// The old backend answers its last calls.
    KeepOldBackend(Duration),
    Done,
}

pub(super) fn next_step(input: StepInput<'_>) -> NextStep<'_> {
    if let Some(new) = input.new_backend {
        return match (new.missing_certificate, input.settles_in, new.missing_pods) {
            (Some(missing), ..) if !new.can_change_issuer_first => NextStep::Block(missing),
            (Some(missing), ..) => NextStep::WaitForCertificate(missing),
            (None, rest, _) if rest != Some(Duration::ZERO) => NextStep::WaitForBundle(rest),
            (None, _, Some(missing)) => NextStep::WaitForBackend(missing),
            (None, _, None) => NextStep::MoveService,
        };
    }
    let rest_of = |time: Duration| time.saturating_sub(input.since_move.unwrap_or(time));
    if input.has_old_cas {
        // Other replicas can still serve a certificate of the earlier issuer.
        let after_move = rest_of(input.settle_time);
        return match input.settles_in.map(|rest| rest.max(after_move)) {
            Some(Duration::ZERO) => NextStep::RemoveOldCas,
            rest => NextStep::KeepOldCas(rest),
        };
    }
    match rest_of(input.shutdown_delay) {
        Duration::ZERO => NextStep::Done,
        rest => NextStep::KeepOldBackend(rest),
    }
}

#[cfg(test)]
mod tests {
    use super::{NextStep::*, *};

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn the_service_moves_only_to_a_backend_that_is_trusted_and_ready() {
        let step = |new, settles_in| {
            next_step(StepInput {
                new_backend: Some(new),
                settles_in,
                ..StepInput::default()
            })
        };
        let settled = Some(Duration::ZERO);
        let mut new = NewBackend {
            missing_certificate: Some("its Secret"),
            can_change_issuer_first: false,
            missing_pods: Some("its pods"),
        };
        assert_eq!(step(new, None), Block("its Secret"));
        new.can_change_issuer_first = true;
        assert_eq!(step(new, None), WaitForCertificate("its Secret"));
        new.missing_certificate = None;
        assert_eq!(step(new, settled), WaitForBackend("its pods"));
        new.missing_pods = None;
        for rest in [None, Some(SECOND)] {
            assert_eq!(step(new, rest), WaitForBundle(rest));
        }
        assert_eq!(step(new, settled), MoveService);
    }

    #[test]
    fn the_old_cas_and_the_old_backend_stay_while_a_call_can_need_them() {
        for (has_old_cas, settles_in, since_move, expected) in [
            (true, None, Some(99), KeepOldCas(None)),
            (true, Some(1), None, KeepOldCas(Some(SECOND))),
            (true, Some(0), Some(59), KeepOldCas(Some(SECOND))),
            (true, Some(0), Some(60), RemoveOldCas),
            (true, Some(0), None, RemoveOldCas),
            (false, Some(0), Some(4), KeepOldBackend(SECOND)),
            (false, Some(0), Some(5), Done),
            (false, None, None, Done),
        ] {
            let input = StepInput {
                new_backend: None,
                settles_in: settles_in.map(Duration::from_secs),
                has_old_cas,
                since_move: since_move.map(Duration::from_secs),
                settle_time: 60 * SECOND,
                shutdown_delay: 5 * SECOND,
            };
            assert_eq!(next_step(input), expected, "{input:?}");
        }
    }
}
