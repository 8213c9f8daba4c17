//! Prints the report: one screen with `summary.txt`, or everything with `screen.txt`.

use jiff::Timestamp;
use minijinja::{Environment, Error, Value};
use serde::Serialize;

use super::{
    report::StatusReport,
    summary::{StatusSummary, distance},
};
use crate::cli::output::Report;

impl Report for StatusReport {
    fn template(is_wide: bool) -> &'static str {
        if is_wide {
            include_str!("screen.txt")
        } else {
            include_str!("summary.txt")
        }
    }

    fn prepare(&self, environment: &mut Environment<'static>) {
        let now = self.observed_at;
        environment.add_filter("label", |text: String| format!("{text:<10}"));
        environment.add_filter("number", |number: usize| format!("{number:>2}"));
        environment.add_filter("names", names);
        environment.add_filter("distance", move |at: String| distance(&at, now));
        environment.add_filter("left", move |until: String| left(&until, now));
        environment.add_filter("unsettled_first", unsettled_first);
    }

    fn screen(&self, _: bool) -> impl Serialize {
        StatusSummary::new(self)
    }
}

/// Returns the names of the feature gates that are on, or off.
fn names(gates: &Value, on: bool) -> Result<String, Error> {
    let mut names = Vec::new();
    for gate in gates.try_iter()? {
        if gates.get_item(&gate)?.is_true() == on {
            names.push(gate.to_string());
        }
    }
    Ok(if names.is_empty() {
        "none".to_owned()
    } else {
        names.join(", ")
    })
}

/// Sorts the nodes or networks that need attention before the others.
fn unsettled_first(list: &Value) -> Result<Vec<Value>, Error> {
    let mut list: Vec<Value> = list.try_iter()?.collect();
    list.sort_by_cached_key(|item| {
        let has = |field: &str, text: &str| {
            let value = item.get_attr(field);
            value.is_ok_and(|value| value.as_str() == Some(text))
        };
        let drains = item.get_attr("drain").is_ok_and(|drain| drain.is_true());
        has("ready", "True") || (has("syncStatus", "Succeeded") && !drains)
    });
    Ok(list)
}

/// Returns how long the certificate is still valid.
fn left(until: &str, now: Timestamp) -> String {
    let is_over = until.parse::<Timestamp>().is_ok_and(|until| until < now);
    let distance = distance(until, now);
    if is_over {
        format!("expired {distance} ago")
    } else {
        format!("{distance} left")
    }
}
