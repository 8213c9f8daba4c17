//! Reads the annotations in which a node state stores its drain.

use jiff::Timestamp;

use crate::{
    api::annotations::{
        CURRENT_STATE, DESIRED_STATE, DRAIN_CANCELED, DRAIN_DOUBT, DRAIN_GIVEN_UP, DRAIN_LEFT_POOL,
        DRAIN_REOPENED, DRAIN_STARTED, EXTERNAL_DRAINER, REBOOTS_STOPPED, RESTART_DUE,
    },
    base::{names::MAX_SUBDOMAIN, text::shorten},
    rules::drain::{IDLE, reboot_stop::RebootStop, restart_duty::RestartDuty},
};

/// The longest request that is kept. A compromised node can write a megabyte.
const MAX_REQUEST_BYTES: usize = 64;

/// The request and the progress of the drain of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(super) struct DrainAnnotations {
    pub(super) current: Option<Box<str>>,
    /// The copy of the request on the Node, unless it is `Idle`.
    pub(super) request: Option<Box<str>>,
    pub(super) has_desired: bool,
    pub(super) external: bool,
    pub(super) started: bool,
    pub(super) is_reopened: bool,
    pub(super) reboot_stop: Option<Box<RebootStop>>,
    pub(super) started_at: Option<Timestamp>,
    pub(super) given_up_at: Option<Timestamp>,
    pub(super) left_pool: Option<Box<str>>,
    pub(super) doubt: Option<Box<str>>,
    pub(super) canceled_generation: Option<i64>,
    pub(super) restart_duty: Option<Box<RestartDuty>>,
}

impl DrainAnnotations {
    pub(super) fn read<'a>(annotation: impl Fn(&str) -> Option<&'a str>) -> Self {
        let time = |key| annotation(key)?.parse().ok();
        Self {
            current: annotation(CURRENT_STATE).map(Box::from),
            request: annotation(DESIRED_STATE)
                .filter(|request| *request != IDLE)
                .map(|request| shorten(request, MAX_REQUEST_BYTES).into()),
            has_desired: annotation(DESIRED_STATE).is_some(),
            external: annotation(EXTERNAL_DRAINER) == Some("true"),
            started: annotation(DRAIN_STARTED).is_some(),
            is_reopened: annotation(DRAIN_REOPENED).is_some(),
            reboot_stop: annotation(REBOOTS_STOPPED)
                .and_then(RebootStop::parse)
                .map(Box::new),
            started_at: time(DRAIN_STARTED),
            given_up_at: time(DRAIN_GIVEN_UP),
            left_pool: annotation(DRAIN_LEFT_POOL).map(|pool| shorten(pool, MAX_SUBDOMAIN).into()),
            canceled_generation: annotation(DRAIN_CANCELED).and_then(|it| it.parse().ok()),
            restart_duty: annotation(RESTART_DUE)
                .and_then(RestartDuty::parse)
                .map(Box::new),
            doubt: annotation(DRAIN_DOUBT).map(|doubt| shorten(doubt, MAX_REQUEST_BYTES).into()),
        }
    }
}
