//! Decides when the operator believes a report that lacks something: after the report has stayed
//! the same for some minutes.
//!
//! A config daemon leaves a PF out of its report if it cannot read the PF. After a boot, the report
//! can also lack names or VFs. The deletion of a policy, and a change for another NIC, do not wait
//! for a complete report.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use super::incomplete_report::ConfiguredNics;
use crate::rules::model::nic_selector::Nic;

/// The reports of one node.
#[derive(Debug, Default)]
pub(crate) struct NicReports {
    /// The last report that the operator believed.
    believed: Arc<[Nic]>,
    /// The current report if it lacks something, and the time since which the config daemon could
    /// have corrected it.
    doubted: Option<(Arc<[Nic]>, Instant)>,
}

/// A report that the operator does not believe yet.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct UnconfirmedReport {
    /// The reported NICs, with the alternative names that they have lost.
    pub(crate) nics: Arc<[Nic]>,
    /// The time until the operator believes the report.
    pub(crate) left: Duration,
}

impl NicReports {
    /// Records the current report. Returns `None` if the spec may follow it. `is_silent` is true
    /// while the config daemon cannot correct the report, for example because the node is down.
    /// This time does not count.
    pub(crate) fn record(
        &mut self,
        nics: &Arc<[Nic]>,
        configured: &ConfiguredNics,
        is_silent: bool,
        settle_time: Duration,
        now: Instant,
    ) -> Option<UnconfirmedReport> {
        let completed = self.with_lost_names(nics);
        let earlier = self
            .doubted
            .take()
            .filter(|(known, _)| known == nics && !is_silent);
        if completed.is_some() || configured.has_gaps(nics) {
            let since = earlier.map_or(now, |(_, since)| since);
            self.doubted = (!is_silent).then(|| (Arc::clone(nics), since));
            let left = settle_time.saturating_sub(now.duration_since(since));
            if !left.is_zero() {
                let nics = completed.unwrap_or_else(|| Arc::clone(nics));
                return Some(UnconfirmedReport { nics, left });
            }
        }
        self.believed = Arc::clone(nics);
        None
    }

    /// Returns true if a NIC of this report has lost its alternative names since the operator last
    /// believed a report.
    pub(crate) fn has_lost_names(&self, nics: &[Nic]) -> bool {
        self.with_lost_names(nics).is_some()
    }

    /// Adds the alternative names that NICs have lost. A config daemon reports none if it fails to
    /// read them.
    fn with_lost_names(&self, nics: &[Nic]) -> Option<Arc<[Nic]>> {
        let lost = |nic: &Nic| {
            let earlier = self
                .believed
                .iter()
                .find(|it| it.pci_address == nic.pci_address)?;
            (nic.alt_names.is_empty() && !earlier.alt_names.is_empty())
                .then_some(&earlier.alt_names)
        };
        let complete = |nic: &Nic| Nic {
            alt_names: lost(nic).unwrap_or(&nic.alt_names).clone(),
            ..nic.clone()
        };
        let has_lost = nics.iter().any(|nic| lost(nic).is_some());
        has_lost.then(|| nics.iter().map(complete).collect())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Records reports of a node whose spec has the NIC `a`. Each step has the minute, the NICs,
    /// and if the node is down.
    fn unconfirmed_reports(steps: &[(u64, &Value, bool)]) -> Vec<Option<UnconfirmedReport>> {
        let spec = serde_json::from_value(json!({"interfaces": [{"pciAddress": "a"}]})).unwrap();
        let mut reports = NicReports::default();
        let start = tokio::time::Instant::now().into_std();
        let record = |(minute, nics, is_down): &(u64, &Value, bool)| {
            let nics: Vec<Nic> = serde_json::from_value((*nics).clone()).unwrap();
            let now = start + Duration::from_secs(minute * 60);
            let configured = ConfiguredNics::new(&spec);
            let settle_time = Duration::from_secs(300);
            reports.record(&nics.into(), &configured, *is_down, settle_time, now)
        };
        steps.iter().map(record).collect()
    }

    fn minutes_left(steps: &[(u64, &Value, bool)]) -> Vec<u64> {
        let left = |unconfirmed: Option<UnconfirmedReport>| {
            unconfirmed.map_or(0, |it| it.left.as_secs() / 60)
        };
        unconfirmed_reports(steps).into_iter().map(left).collect()
    }

    #[test]
    fn a_report_with_a_gap_counts_after_it_was_stable_while_the_node_was_up() {
        let all = &json!([{"pciAddress": "a"}]);
        let gap = &json!([{"pciAddress": "b"}]);
        let other = &json!([{"pciAddress": "c"}]);
        let stable = [
            (0, all, false),
            (1, gap, false),
            (4, gap, false),
            (6, gap, false),
            (7, gap, false),
        ];
        assert_eq!(minutes_left(&stable), [0, 5, 2, 0, 0]);
        let changing = [
            (0, gap, false),
            (4, all, false),
            (5, gap, false),
            (9, other, false),
        ];
        assert_eq!(minutes_left(&changing), [5, 0, 5, 5]);
        let down = [
            (0, gap, false),
            (6, gap, true),
            (60, gap, false),
            (65, gap, false),
        ];
        assert_eq!(minutes_left(&down), [5, 5, 5, 0]);
    }

    #[test]
    fn a_nic_keeps_its_alternative_names_for_some_minutes() {
        let named = &json!([{"pciAddress": "a", "altNames": ["lan"]}]);
        let bare = &json!([{"pciAddress": "a"}]);
        let unconfirmed_reports = unconfirmed_reports(&[
            (0, named, false),
            (1, bare, false),
            (6, bare, false),
            (7, bare, false),
        ]);
        let [None, Some(unconfirmed), None, None] = &unconfirmed_reports[..] else {
            panic!("{unconfirmed_reports:?}");
        };
        assert_eq!(unconfirmed.nics[0].names().collect::<Vec<_>>(), ["lan"]);
    }
}
