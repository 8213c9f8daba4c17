//! Compares an endpoint of the operator with the baseline. Both are measured in turns, so that
//! other work of the machine affects both.

use std::time::Duration;

use anyhow::{Result, ensure};

use crate::{
    baseline::Baseline,
    extent::Extent,
    load::Target,
    operator::cpu,
    report::{Limit, Report},
};

/// The number of connections that send requests at the same time.
const CONNECTIONS: usize = 8;

/// An endpoint with its limits.
pub(crate) struct Endpoint<'a> {
    /// The name in the report.
    pub(crate) name: &'a str,
    pub(crate) target: Target,
    pub(crate) path: &'a str,
    pub(crate) body: Vec<u8>,
    /// A text that the answer must contain.
    pub(crate) answer: &'static str,
    /// The limit of the throughput, compared to the baseline.
    pub(crate) throughput: Limit,
    /// The limit of the processor time, compared to the baseline.
    pub(crate) cpu: Limit,
}

/// The cost of a request: the medians of all rounds.
struct Cost {
    per_second: f64,
    /// The median latency in microseconds.
    p50: f64,
    p99: f64,
    /// The processor time of the server in microseconds.
    cpu: f64,
}

/// Measures an endpoint and the baseline. Returns the ratio of their processor times.
pub(crate) async fn compare(
    report: &mut Report,
    endpoint: &Endpoint<'_>,
    baseline: &Baseline,
    operator: u32,
    extent: Extent,
) -> Result<f64> {
    let Endpoint {
        name, path, body, ..
    } = endpoint;
    let answer = baseline.answers_like(&endpoint.target, path, body).await?;
    ensure!(
        answer.contains(endpoint.answer),
        "{name}: it answers {answer}"
    );
    let mut baselines = Vec::new();
    let mut operators = Vec::new();
    for _ in 0..extent.rounds {
        baselines.push(
            round(
                &baseline.target,
                baseline.process.id(),
                path,
                body,
                extent.round,
            )
            .await?,
        );
        operators.push(round(&endpoint.target, operator, path, body, extent.round).await?);
    }
    let (baseline, operator) = (median(&baselines), median(&operators));
    for (whose, cost) in [("the baseline", &baseline), ("the operator", &operator)] {
        report.add_without_limit(format!("{name}: {whose}"), cost.per_second, "req/s");
        report.add_without_limit(format!("{name}: {whose}, median"), cost.p50, "us");
        report.add_without_limit(format!("{name}: {whose}, 99 of 100"), cost.p99, "us");
        report.add_without_limit(format!("{name}: {whose}, processor"), cost.cpu, "us/req");
    }
    // The speed of a shared machine drifts, so each round is compared with its own baseline.
    let ratio = |of: fn(&Cost) -> f64| {
        let pairs = operators.iter().zip(&baselines);
        middle(pairs.map(|(operator, baseline)| of(operator) / of(baseline)))
    };
    report.figure(
        format!("{name}: throughput compared to the baseline"),
        ratio(|cost| cost.per_second),
        "times",
        endpoint.throughput,
    );
    let cpu_ratio = ratio(|cost| cost.cpu);
    report.figure(
        format!("{name}: processor time compared to the baseline"),
        cpu_ratio,
        "times",
        endpoint.cpu,
    );
    Ok(cpu_ratio)
}

async fn round(
    target: &Target,
    process: u32,
    path: &str,
    body: &[u8],
    time: Duration,
) -> Result<Cost> {
    let before = cpu(process)?;
    let outcome = target.drive(path, body, CONNECTIONS, time).await?;
    Ok(Cost {
        per_second: outcome.per_second(),
        p50: outcome.quantile(0.5),
        p99: outcome.quantile(0.99),
        cpu: (cpu(process)? - before) / outcome.answered(),
    })
}

fn median(rounds: &[Cost]) -> Cost {
    Cost {
        per_second: middle(rounds.iter().map(|cost| cost.per_second)),
        p50: middle(rounds.iter().map(|cost| cost.p50)),
        p99: middle(rounds.iter().map(|cost| cost.p99)),
        cpu: middle(rounds.iter().map(|cost| cost.cpu)),
    }
}

/// Returns the median of at least one value.
pub(crate) fn middle(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}
