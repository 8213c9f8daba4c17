//! The health checks for Argo CD, with recorded states of all kinds.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use mlua::{Lua, LuaSerdeExt as _, Table};
use serde_json::Value;
use sriov_operator::api::crd;

use crate::support::kinds::text;
use crate::support::manifests::{read_yaml, root};

/// The kinds that come in a sync wave before the policies.
const BEFORE_POLICIES: [&str; 2] = ["SriovNetworkPoolConfig", "SriovOperatorConfig"];

fn script(kind: &str) -> Result<String> {
    let path = root().join("deploy/argocd").join(kind).join("health.lua");
    Ok(std::fs::read_to_string(path)?)
}

/// Runs the script of a kind like Argo CD. Returns the status and the message.
fn health(object: &Value) -> Result<(String, String)> {
    let lua = Lua::new();
    lua.globals().set("obj", lua.to_value(object)?)?;
    let health: Table = lua.load(script(text(object, "/kind"))?).eval()?;
    Ok((health.get("status")?, health.get("message")?))
}

#[test]
fn each_recorded_state_has_its_health() -> Result<()> {
    let mut kinds = BTreeSet::new();
    for states in read_yaml(&root().join("tests/data/health.yaml"))? {
        for state in states.as_array().into_iter().flatten() {
            let object = &state["object"];
            let (status, message) = health(object)?;
            let expected = text(state, "/health");
            ensure!(
                status == expected,
                "{status} instead of {expected}: {object}"
            );
            let part = text(state, "/message");
            ensure!(message.contains(part), "{message} without {part}: {object}");
            for kind in BEFORE_POLICIES {
                let mut earlier = object.clone();
                earlier["kind"] = kind.into();
                let (status, _) = health(&earlier)?;
                ensure!(status == "Healthy", "{status} blocks a repair: {earlier}");
            }
            kinds.insert(text(object, "/kind").to_owned());
        }
    }
    for crd in crd::all() {
        let kind = text(&crd, "/spec/names/kind");
        ensure!(kinds.contains(kind), "{kind} has no recorded state");
        let original = if BEFORE_POLICIES.contains(&kind) {
            BEFORE_POLICIES[0]
        } else {
            "SriovNetworkNodePolicy"
        };
        ensure!(
            script(kind)? == script(original)?,
            "the script of {kind} differs from that of {original}"
        );
    }
    Ok(())
}
