//! The time series of one metric of resources.

use parking_lot::Mutex;
use prometheus_client::metrics::gauge::Gauge;

use crate::{observe::metrics::LabeledMetric, rules::model::vf_totals::VfTotals};

/// The time series of a gauge. They disappear when this is dropped, so that only the leader exports
/// them.
pub(super) struct ResourceSeries {
    gauge: LabeledMetric<Gauge, 1>,
    exported: Mutex<VfTotals>,
}

impl ResourceSeries {
    pub(super) fn new(gauge: &LabeledMetric<Gauge, 1>) -> Self {
        Self {
            gauge: gauge.clone(),
            exported: Mutex::default(),
        }
    }

    /// Sets the values, and removes the series of other resources. A scrape at the same time misses
    /// no series that stays.
    pub(super) fn replace(&self, totals: VfTotals) {
        for (resource, count) in &totals {
            self.gauge.with([resource.clone()]).set(*count);
        }
        let mut exported = self.exported.lock();
        for resource in exported.keys().filter(|it| !totals.contains_key(*it)) {
            self.gauge.remove_owned([resource.clone()]);
        }
        *exported = totals;
    }
}

impl Drop for ResourceSeries {
    fn drop(&mut self) {
        self.gauge.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observe::metrics::Metrics;

    #[test]
    fn a_series_ends_with_its_resource_and_with_the_leadership() {
        let metrics = Metrics::new();
        let exported = || {
            let text = metrics.encode().unwrap();
            let series = text
                .lines()
                .filter_map(|it| it.strip_prefix("sriov_operator_resource_capacity_vfs"));
            series.collect::<String>()
        };
        let series = ResourceSeries::new(&metrics.resource_capacity);
        series.replace([("a.io/x".to_owned(), 8), ("a.io/y".to_owned(), 4)].into());
        series.replace([("a.io/x".to_owned(), 0)].into());
        assert_eq!(exported(), r#"{resource="a.io/x"} 0"#);
        drop(series);
        assert_eq!(exported(), "");
    }
}
