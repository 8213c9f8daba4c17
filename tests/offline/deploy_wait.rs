//! The verdict of `make deploy` about the pods of an installation. `procedures::deploy` tests that
//! kubectl prints these rows.

use anyhow::{Result, ensure};

use super::deploy::tools;
use crate::support::cli::Outcome;

const DAEMON: &str = "sriov-network-config-daemon";
const NODES: &str = "nodes|a|True|Idle\nnodes|b|True|Idle\nnodes|down|Unknown|\n\
    nodes|held|True|Drain_Required\nnodes|failed|True|Idle\nsriovnetworknodestates|failed|True";
/// The last fields of a pod.
const READY: &str = "|True|| |";
const STARTING: &str = "|False||PodInitializing PodInitializing|";
const GATED: &str = "|False|true| PodInitializing|";
const UNPULLED: &str = "|False||ErrImagePull PodInitializing|\u{1b}not found";

fn deploy(variables: &[(&str, &str)]) -> Result<Outcome> {
    tools()?.run("make deploy IMAGE=example.com/operator:2", variables)
}

/// Returns template 2 of a DaemonSet, whose pods have these nodes, templates and states.
fn daemons(desired: u8, pods: &[(&str, u8, &str)]) -> String {
    let mut rows = vec![
        NODES.to_owned(),
        format!("daemonsets|{DAEMON}|sriov-operator|2|2|{desired}|33%"),
        // A revert has given template 2 the newest revision.
        format!("controllerrevisions|{DAEMON}|10|2\ncontrollerrevisions|{DAEMON}|9|1"),
        "daemonsets|of-others|Helm|2|1|3|1".to_owned(),
    ];
    for (node, template, state) in pods {
        rows.push(format!("pods|p|{DAEMON}|{node}||{template}|{state}"));
    }
    rows.join("\n")
}

#[test]
#[ignore = "slow: make test-all"]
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
        let error = deploy(&[("ROWS", &daemons(2, pods))])?.failed()?;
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
            &[("a", 2, READY), ("failed", 2, GATED)],
            "note: node failed was Degraded",
        ),
        (
            2,
            &[("a", 1, READY), ("down", 1, STARTING)],
            "keeps its old pods on 1 of",
        ),
    ] {
        let output = deploy(&[("ROWS", &daemons(desired, pods))])?.succeeded()?;
        ensure!(output.contains(said), "{pods:?}: {output}");
    }
    Ok(())
}

#[test]
fn a_replica_that_cannot_start_is_named_unless_the_upgrade_replaces_it() -> Result<()> {
    for (refusal, pod, said) in [
        ("failed quota", READY, "the replicas: failed quota"),
        ("", UNPULLED, "ErrImagePull: not found"),
    ] {
        let broken = format!(
            "{NODES}\nreplicasets|set|sriov-operator|9|{refusal}\npods|p|set|a|sriov-operator||{pod}"
        );
        let error = deploy(&[("ROWS", &broken)])?.failed()?;
        ensure!(error.contains(said), "{error}");
        let repaired = format!("replicasets|new|sriov-operator|10|\n{broken}");
        deploy(&[("ROWS", &repaired)])?.succeeded()?;
    }
    Ok(())
}

#[test]
fn a_paused_deployment_is_named_if_it_keeps_old_replicas() -> Result<()> {
    let progress = "Waiting for deployment \"a\" rollout to finish: 0 out of 2 new replicas have been updated...";
    let error = deploy(&[("PAUSED", "true"), ("PROGRESS", progress)])?.failed()?;
    ensure!(error.contains("rollout resume"), "{error}");
    deploy(&[("PAUSED", "true")])?.succeeded().map(drop)
}

#[test]
fn one_look_at_a_pod_does_not_decide() -> Result<()> {
    for (first, later, said) in [
        (READY, "|False||Completed Error|", "reports Error"),
        (UNPULLED, "|False|| ImagePullBackOff|", "not found"),
        (UNPULLED, READY, "the operator is ready"),
    ] {
        let [before, after] = [first, later].map(|state| daemons(1, &[("a", 2, state)]));
        let outcome = deploy(&[("FIRST_ROWS", &before), ("ROWS", &after)])?;
        ensure!(outcome.success == (later == READY), "{outcome:?}");
        ensure!(
            outcome.out.contains(said) || outcome.err.contains(said),
            "{outcome:?}"
        );
    }
    Ok(())
}

#[test]
#[ignore = "slow: make test-all"]
fn the_condition_names_the_cause_unless_it_is_about_a_node_that_is_down() -> Result<()> {
    let pods = "config-daemon: 1 of 1 pods are not ready: no such Secret";
    let with_pod_on = |node| {
        let rows = daemons(1, &[(node, 2, STARTING)]);
        deploy(&[
            ("FAILS", "--for=condition=Ready"),
            ("READY", pods),
            ("ROWS", &rows),
        ])
    };
    ensure!(with_pod_on("a")?.failed()?.contains(pods));
    ensure!(
        with_pod_on("down")?
            .succeeded()?
            .contains("node down is down")
    );
    Ok(())
}

#[test]
#[ignore = "slow: make test-all"]
fn a_node_that_is_down_does_not_end_the_wait_for_a_daemon_set_with_a_surge() -> Result<()> {
    let pods = [("a", 1, READY), ("b", 2, READY), ("down", 1, STARTING)];
    let with_surge = |surge: &str| {
        let rows = daemons(3, &pods).replace("|33%", &format!("|0|{surge}"));
        deploy(&[("ROWS", &rows)])
    };
    ensure!(with_surge("2")?.failed()?.contains("runs 1 of 3 new pods"));
    ensure!(
        with_surge("33%")?
            .succeeded()?
            .contains("keeps its old pods")
    );
    Ok(())
}

#[test]
#[ignore = "slow: make test-all"]
fn a_program_fails_if_it_ends_with_code_0_or_restarts_between_the_checks() -> Result<()> {
    let with_pod = |state| deploy(&[("ROWS", &daemons(1, &[("a", 2, state)]))]);
    for (state, said) in [
        ("|False||Completed;Completed;3|", "its program has ended"),
        ("|True||Completed;;CHECKS|", "keep restarting"),
        ("|False||;Completed;0;after a reboot|", "is not ready"),
    ] {
        let error = with_pod(state)?.failed()?;
        ensure!(error.contains(said), "{error}");
    }
    with_pod("|True||Completed;;3|")?.succeeded().map(drop)
}

#[test]
#[ignore = "slow: make test-all"]
fn a_crashing_node_program_is_no_fault_while_its_correction_waits() -> Result<()> {
    let for_plugin = "config-daemon: waiting for a new device plugin that works";
    let for_pods = "device-plugin: waiting for the young pods of DaemonSet sriov-device-plugin to";
    for (name, waits, said) in [
        (DAEMON, for_plugin, for_plugin),
        ("sriov-device-plugin", for_pods, for_pods),
        (DAEMON, for_pods, "reports CrashLoopBackOff"),
    ] {
        let rows = daemons(1, &[("a", 2, "|False||;CrashLoopBackOff;5|")]).replace(DAEMON, name);
        let variables = [
            ("FAILS", "--for=condition=Ready"),
            ("READY", waits),
            ("ROWS", &rows),
        ];
        let error = deploy(&variables)?.failed()?;
        ensure!(error.contains(said), "{error}");
    }
    Ok(())
}
