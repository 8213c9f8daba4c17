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
    pub(crate) path: &'static str,
    pub(crate) body: Vec<u8>,
    /// A text that the answer must contain.
    pub(crate) answer: &'static str,
    /// The limit of the throughput, compared to the baseline.
    pub(crate) throughput: Limit,
    /// The limit of the processor time, compared to the baseline.
    pub(crate) cpu: Limit,
}

/// The cost of a request: the medians of all rounds.
pub(crate) struct Cost {
    per_second: f64,
    /// The median latency in microseconds.
    pub(crate) p50: f64,
    p99: f64,
    /// The processor time of the server in microseconds.
    pub(crate) cpu: f64,
}

/// The costs of both servers in the same rounds.
pub(crate) struct Comparison {
    pub(crate) baseline: Cost,
    pub(crate) operator: Cost,
}

/// Measures an endpoint and the baseline.
pub(crate) async fn compare(
    report: &mut Report,
    endpoint: &Endpoint<'_>,
    baseline: &Baseline,
    operator: u32,
    extent: Extent,
) -> Result<Comparison> {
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
    report.figure(
        format!("{name}: throughput compared to the baseline"),
        operator.per_second / baseline.per_second,
        "times",
        endpoint.throughput,
    );
    report.figure(
        format!("{name}: processor time compared to the baseline"),
        operator.cpu / baseline.cpu,
        "times",
        endpoint.cpu,
    );
    Ok(Comparison { baseline, operator })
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
    let middle = |of: fn(&Cost) -> f64| {
        let mut values: Vec<f64> = rounds.iter().map(of).collect();
        values.sort_by(f64::total_cmp);
        values[values.len() / 2]
    };
    Cost {
        per_second: middle(|cost| cost.per_second),
        p50: middle(|cost| cost.p50),
        p99: middle(|cost| cost.p99),
        cpu: middle(|cost| cost.cpu),
    }
}
