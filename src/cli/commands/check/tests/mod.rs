//! Tests the command from its input to its report.

use clap::Parser;
use proptest::{collection::vec, option, prelude::*, sample::select};
use serde_json::{Value, json};

use super::*;
use crate::{
    cli::{
        input::{
            cluster::operator_settings,
            files::{FileLimit, input},
        },
        output::{Report, ReportFormat},
        preview::api_server::CheckedObject,
    },
    rules::{
        model::Cluster,
        validate::{self, ResourceKind, ValidationSettings, ValidationSubject},
    },
    settings::{GivenSettings, Settings},
    testing::{
        NAMESPACE, custom_resource, custom_resource_in, data_path, policy_spec, read_conformance,
        world_objects,
    },
};

mod agreement;
mod apply;
mod effects;
mod limits;
mod offline;
mod reboots;
mod repository;
mod retention;
mod shown;
mod slips;
mod taken_names;
mod unquoted;
mod unusable;
mod workloads;

/// Returns the settings of an operator with these flags.
fn settings(flags: &[&str]) -> Settings {
    let given = GivenSettings(flags.iter().map(Into::into).collect());
    operator_settings::assume(NAMESPACE, &given).unwrap()
}

/// Returns a checker for new and changed objects in the recorded cluster.
fn checker() -> Checker {
    let mut state = ClusterState::new(settings(&[]));
    for object in world_objects() {
        state.insert(&object);
    }
    Checker::new(state)
}

fn check(checker: &mut Checker, object: &Value) -> CheckedObject {
    checker.replace(object)
}

fn document(object: &Value) -> Document {
    Document::new("test", object.clone())
}

fn policy(name: &str, pf_name: &str) -> Value {
    let workers = json!({"node-role.kubernetes.io/worker": ""});
    let spec = policy_spec(pf_name, &json!({"nodeSelector": workers, "numVfs": 8}));
    custom_resource("SriovNetworkNodePolicy", name, spec)
}

/// Runs `check` with a file of these documents against the seed of the tests.
fn run(documents: &[Value], arguments: &[&str]) -> Result<bool> {
    let directory = tempfile::tempdir()?;
    let file = directory.path().join("objects.yaml");
    let texts = documents
        .iter()
        .map(|it| serde_saphyr::to_string(it).unwrap());
    std::fs::write(&file, texts.collect::<Vec<_>>().join("---\n"))?;
    let seed = format!("--cluster-state={}", data_path("seed.yaml").display());
    let file = file.display().to_string();
    let mut line = vec!["check", &seed, &file];
    line.extend(arguments);
    command(&line).check().map(|report| report.allowed)
}

fn command(line: &[&str]) -> CheckCommand {
    #[derive(clap::Parser)]
    struct Line {
        #[command(flatten)]
        check: CheckCommand,
    }
    Line::try_parse_from(line).unwrap().check
}

/// Returns the report about these documents in the cluster of the tests.
fn report(documents: &[Value]) -> CheckReport {
    let mut state = ClusterState::new(settings(&["--resource-prefix=example.com"]));
    for document in input::read(&[data_path("seed.yaml")], FileLimit::Dump).unwrap() {
        state.insert(&document.object);
    }
    let documents: Vec<Document> = documents.iter().map(document).collect();
    CheckReport::new(&mut Checker::new(state), &documents)
}

fn printed(report: &CheckReport, format: ReportFormat) -> String {
    let mut out = Vec::new();
    let text = || Ok(report.text(false)?);
    output::report(&mut out, format, report, text).unwrap();
    String::from_utf8(out).unwrap()
}

fn json(report: &CheckReport) -> Value {
    serde_json::from_str(&printed(report, ReportFormat::Json)).unwrap()
}
