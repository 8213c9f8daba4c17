//! The verdict of `make deploy` about the pods of an installation. `procedures::deploy` tests that
//! kubectl prints these rows.

use anyhow::{Result, ensure};

use super::deploy::tools;
use crate::support::cli::Outcome;

const IMAGE: &str = "example.com/operator:2";
const DAEMON: &str = "sriov-network-config-daemon";
const NODES: &str = "nodes|a|True|Idle\nnodes|b|True|Idle\nnodes|down|Unknown|\n\
    nodes|held|True|Drain_Required";
/// The last fields of a pod.
const READY: &str = "|True|| |";
const STARTING: &str = "|False||PodInitializing PodInitializing|";
const GATED: &str = "|False|true| PodInitializing|";
const UNPULLED: &str = "|False||ErrImagePull PodInitializing|\u{1b}not found";

fn deploy(variable: &str, value: &str) -> Result<Outcome> {
    tools()?.run("make deploy", &[("IMAGE", IMAGE), (variable, value)])
}

/// Deploys template 2 of a DaemonSet, whose pods have these nodes, templates and states.
fn with_daemons(desired: u8, pods: &[(&str, u8, &str)]) -> Result<Outcome> {
    let mut rows = vec![
        NODES.to_owned(),
        format!("daemonsets|{DAEMON}|sriov-operator|2|2|{desired}|2|33%"),
        "daemonsets|of-others|Helm|2|1|3|2|1".to_owned(),
    ];
    for (node, template, state) in pods {
        rows.push(format!("pods|p|{DAEMON}|{node}||daemon|{template}|{state}"));
    }
    deploy("ROWS", &rows.join("\n"))
}

#[test]
fn a_node_program_that_does_not_run_fails_although_the_config_is_ready() -> Result<()> {
    for (pods, said) in [
        (
            &[("a", 2, STARTING), ("b", 2, UNPULLED)][..],
            "on node b reports ErrImagePull: not found",
        ),
        (&[("down", 1, STARTING), ("b", 2, UNPULLED)], "ErrImagePull"),
        (
            &[("a", 2, READY), ("b", 2, GATED)],
            "waits for its config daemon",
        ),
        (
            &[("a", 1, READY), ("b", 1, UNPULLED)],
            "runs 0 of 2 new pods",
        ),
    ] {
        let error = with_daemons(2, pods)?.failed()?;
        ensure!(error.contains(said), "{pods:?}: {error}");
    }
    Ok(())
}

#[test]
fn a_node_that_cannot_start_its_programs_now_gets_a_note() -> Result<()> {
    for (desired, pods, said) in [
        (0, &[][..], "note: the config daemon selects no node"),
        (
            2,
            &[("a", 2, READY), ("down", 2, UNPULLED)],
            "note: node down is down",
        ),
        (
            2,
            &[("a", 2, READY), ("held", 2, GATED)],
            "note: node held is in a change",
        ),
        (
            2,
            &[("a", 1, READY), ("down", 1, STARTING)],
            "keeps its old pods on 1 of",
        ),
    ] {
        let output = with_daemons(desired, pods)?.succeeded()?;
        ensure!(output.contains(said), "{pods:?}: {output}");
    }
    Ok(())
}

#[test]
fn a_replica_that_cannot_start_is_named_unless_the_upgrade_replaces_it() -> Result<()> {
    let error = deploy("REFUSAL", "failed quota")?.failed()?;
    ensure!(error.contains("the replicas: failed quota"), "{error}");
    let rows = |image| format!("{NODES}\npods|p|set|a|sriov-operator|{image}||{UNPULLED}");
    let error = deploy("ROWS", &rows(IMAGE))?.failed()?;
    ensure!(error.contains("ErrImagePull: not found"), "{error}");
    deploy("ROWS", &rows("old"))?.succeeded().map(drop)
}
