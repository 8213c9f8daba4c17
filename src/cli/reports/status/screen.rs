//! Prints the report: one screen with `summary.txt`, or everything with `screen.txt`.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use minijinja::{Environment, Error, Value, value::Serde};

use super::{nodes::NodeStatus, problems::is_installed, report::StatusReport};
use crate::{cli::output::Report, rules::rollout::status::NodePhase};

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
        environment.add_global("installed", is_installed(self));
        let (mut phases, mut unfinished) =
            (BTreeMap::<&str, usize>::new(), Vec::<&NodeStatus>::new());
        for node in self.nodes.read().into_iter().flat_map(|it| &it.states) {
            let phase = node.phase.as_ref().map_or("Unknown", |phase| phase.name);
            *phases.entry(phase).or_default() += 1;
            if phase != NodePhase::Ready.name() || node.drain.is_some() {
                unfinished.push(node);
            }
        }
        unfinished.sort_by_key(|node| (node.sync_status != "Failed", node.drain.is_none()));
        environment.add_global("phases", Value::from(Serde(&phases)));
        environment.add_global("unfinished", Value::from(Serde(&unfinished)));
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

/// Returns the time between `at` and `now`, such as `90 s` or `5 h`.
fn distance(at: &str, now: Timestamp) -> String {
    let Ok(at) = at.parse::<Timestamp>() else {
        return "-".to_owned();
    };
    let seconds = SignedDuration::abs(at.duration_since(now)).as_secs();
    match seconds {
        ..120 => format!("{seconds} s"),
        120..7200 => format!("{} min", seconds / 60),
        7200..172_800 => format!("{} h", seconds / 3600),
        _ => format!("{} d", seconds / 86_400),
    }
}
