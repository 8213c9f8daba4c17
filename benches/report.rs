//! Prints the results and their limits, as text and as JSON.

use anyhow::{Context, Result};
use serde_json::{Value, json};

use crate::plot::{self, SizeResult};

/// The limit of a result.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Limit {
    /// The result has no limit.
    None,
    AtMost(f64),
    AtLeast(f64),
}

impl Limit {
    /// Returns the limit beyond which the benchmark fails, as the lowest and the highest value.
    fn bounds(self) -> (Option<f64>, Option<f64>) {
        match self {
            Self::None => (None, None),
            Self::AtLeast(limit) => (Some(limit), None),
            Self::AtMost(limit) => (None, Some(limit)),
        }
    }

    fn is_met(self, value: f64) -> bool {
        let (least, most) = self.bounds();
        least.is_none_or(|least| value >= least) && most.is_none_or(|most| value <= most)
    }

    /// Returns the last column of a result.
    fn verdict(self, value: f64) -> &'static str {
        match self {
            Self::None => "",
            _ if self.is_met(value) => "ok",
            _ => "MISS",
        }
    }
}

struct Figure {
    section: String,
    name: String,
    value: f64,
    unit: &'static str,
    limit: Limit,
}

/// The results of the benchmark. Each one is printed immediately.
#[derive(Default)]
pub(crate) struct Report {
    section: String,
    figures: Vec<Figure>,
    sizes: Vec<SizeResult>,
}

impl Report {
    /// Begins a section.
    pub(crate) fn section(&mut self, title: &str) {
        title.clone_into(&mut self.section);
        println!("\n{title}");
    }

    /// Adds a result without a limit.
    pub(crate) fn add_without_limit(
        &mut self,
        name: impl Into<String>,
        value: f64,
        unit: &'static str,
    ) {
        self.figure(name, value, unit, Limit::None);
    }

    /// Adds a result.
    pub(crate) fn figure(
        &mut self,
        name: impl Into<String>,
        value: f64,
        unit: &'static str,
        limit: Limit,
    ) {
        let name = name.into();
        let text = match limit.bounds() {
            (Some(least), _) => format!("at least {}", number(least)),
            (_, Some(most)) => format!("at most {}", number(most)),
            (None, None) => String::new(),
        };
        let state = limit.verdict(value);
        let line = format!(
            "  {name:<58} {:>12} {unit:<8} {text:<16} {state}",
            number(value)
        );
        println!("{}", line.trim_end());
        self.figures.push(Figure {
            section: self.section.clone(),
            name,
            value,
            unit,
            limit,
        });
    }

    /// Adds a size to the plot, which is written at the end.
    pub(crate) fn plot(&mut self, size: SizeResult) {
        self.sizes.push(size);
    }

    /// Returns true if every result is within its limit.
    pub(crate) fn is_met(&self) -> bool {
        self.missed().next().is_none()
    }

    fn missed(&self) -> impl Iterator<Item = &Figure> {
        self.figures
            .iter()
            .filter(|figure| !figure.limit.is_met(figure.value))
    }

    /// Prints a summary, and writes the requested files.
    pub(crate) fn finish(&self) -> Result<()> {
        let limits = self
            .figures
            .iter()
            .filter(|figure| !matches!(figure.limit, Limit::None));
        println!(
            "\n{} limits, {} missed",
            limits.count(),
            self.missed().count()
        );
        for figure in self.missed() {
            println!("  missed: {}: {}", figure.section, figure.name);
        }
        if let Some(path) = std::env::var_os("BENCH_JSON") {
            let figures: Vec<Value> = self.figures.iter().map(Figure::json).collect();
            let text = serde_json::to_string_pretty(&json!({ "figures": figures }))?;
            std::fs::write(&path, text + "\n")
                .with_context(|| format!("failed to write {}", path.display()))?;
        }
        if let Some(directory) = std::env::var_os("BENCH_PLOTS")
            && !self.sizes.is_empty()
        {
            plot::write(&self.sizes, directory.as_ref())?;
        }
        Ok(())
    }
}

impl Figure {
    fn json(&self) -> Value {
        let (at_least, at_most) = self.limit.bounds();
        json!({
            "section": self.section, "name": self.name, "value": self.value, "unit": self.unit,
            "atMost": at_most, "atLeast": at_least, "met": self.limit.is_met(self.value),
        })
    }
}

/// Formats a number with about three significant digits.
fn number(value: f64) -> String {
    if value == 0.0 || value.abs() >= 100.0 {
        format!("{value:.0}")
    } else if value.abs() >= 1.0 {
        format!("{value:.2}")
    } else {
        format!("{value:.4}")
    }
}
