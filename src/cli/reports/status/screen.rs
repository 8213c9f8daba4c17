//! Prints the report as one screen, with the template `screen.txt`.

use jiff::{SignedDuration, Timestamp};
use minijinja::{Error, Value};

use super::report::StatusReport;
use crate::cli::output;

/// The most nodes and networks that the screen shows.
const SHOWN: u32 = 30;

impl StatusReport {
    /// Returns the screen.
    pub(crate) fn screen(&self, colors: bool) -> Result<String, Error> {
        self.render(colors, false)
    }

    /// Returns the screen with all nodes and networks, and with more columns.
    pub(crate) fn wide_screen(&self, colors: bool) -> Result<String, Error> {
        self.render(colors, true)
    }

    fn render(&self, colors: bool, is_wide: bool) -> Result<String, Error> {
        let mut environment = output::templates(colors)?;
        let now = self.observed_at;
        environment.add_filter("label", |text: String| format!("{text:<10}"));
        environment.add_filter("number", |number: usize| format!("{number:>2}"));
        environment.add_filter("names", names);
        environment.add_filter("distance", move |at: String| distance(&at, now));
        environment.add_filter("left", move |until: String| left(&until, now));
        environment.add_filter("unsettled_first", unsettled_first);
        environment.add_global("shown", if is_wide { u32::MAX } else { SHOWN });
        environment.add_global("wide", is_wide);
        output::render(&environment, include_str!("screen.txt"), self)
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
