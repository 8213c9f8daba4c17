//! Generates the operator's rights on the objects of the components, so that a new component needs
//! no change in the roles.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;

use anyhow::{Context, Result};
use sriov_operator::internals::render::Component;
use sriov_operator::{internals::Kind, internals::KindWatch};

use crate::support::generated;
use crate::support::kinds::text;
use crate::support::manifests::{read_yaml, root};

const FILE: &str = "deploy/chart/files/object-rights.yaml";
const HEAD: &str = "\
# Generated from src/rules/render/components by `make generate`. Do not edit.
# The operator's rights on the objects of the components, by serving mode and scope:
# - It creates and changes the objects that it deploys, and only deletes those of another mode or of the upstream operator.
# - It watches them for changes. A watch of several objects cannot have names.
# - It binds the roles of the components, and cannot change any role.
";

/// The names of the objects for each kind and verbs. No names means all objects.
type Rules = BTreeMap<(Kind, &'static str), BTreeSet<String>>;

#[test]
fn the_chart_has_the_rights_on_the_objects_of_the_components() -> Result<()> {
    let mut file = HEAD.to_owned();
    for serving in ["in-process", "dedicated"] {
        writeln!(file, "{serving}:")?;
        let rules = rules(serving == "dedicated")?;
        for (scope, namespaced) in [("namespace", true), ("cluster", false)] {
            writeln!(file, "  {scope}:")?;
            for ((kind, verbs), names) in rules
                .iter()
                .filter(|((kind, _), _)| kind.namespaced == namespaced)
            {
                writeln!(file, "    - apiGroups: [{:?}]", kind.group)?;
                writeln!(file, "      resources: [{}]", kind.plural)?;
                if !names.is_empty() {
                    writeln!(file, "      resourceNames: {:?}", Vec::from_iter(names))?;
                }
                writeln!(file, "      verbs: [{verbs}]")?;
            }
        }
    }
    generated::check(FILE, &file)
}

fn rules(is_dedicated: bool) -> Result<Rules> {
    let mut rules = Rules::new();
    let roles = roles_of_bindings()?;
    for component in Component::ALL {
        for object in component.objects().iter().chain(component.former_objects()) {
            let kind = *Kind::find(object.api_version, object.kind).context(object.kind)?;
            // Pools also have MachineConfigs, so the chart has a rule without names.
            if kind == Kind::MACHINE_CONFIG {
                continue;
            }
            // The operator also watches the objects of the other mode, because it deletes them.
            let is_current = component.objects().contains(object);
            if is_current && kind.watch() != KindWatch::ByName {
                rules.entry((kind, "list, watch")).or_default();
            }
            let is_deployed =
                is_current && (is_dedicated || !is_of_dedicated_server(component, kind));
            let verbs = match kind.watch() {
                _ if !is_deployed => "get, delete",
                KindWatch::ByName => "get, list, watch, create, patch, delete",
                _ => "get, create, patch, delete",
            };
            rules
                .entry((kind, verbs))
                .or_default()
                .insert(object.name.to_owned());
            if is_deployed
                && let Some((kind, role)) = roles.get(&format!("{} {}", object.kind, object.name))
            {
                rules
                    .entry((*kind, "bind"))
                    .or_default()
                    .insert(role.clone());
            }
        }
    }
    Ok(rules)
}

fn is_of_dedicated_server(component: Component, kind: Kind) -> bool {
    component.is_webhook() && kind != Kind::SERVICE && !kind.is_webhook_configuration()
}

/// Returns the role of each binding in the golden files, by kind and name of the binding.
fn roles_of_bindings() -> Result<BTreeMap<String, (Kind, String)>> {
    let mut roles = BTreeMap::new();
    for file in fs::read_dir(root().join("tests/data/golden"))? {
        for object in read_yaml(&file?.path())? {
            if let Some(kind) =
                Kind::find(text(&object, "/apiVersion"), text(&object, "/roleRef/kind"))
            {
                let binding = format!(
                    "{} {}",
                    text(&object, "/kind"),
                    text(&object, "/metadata/name")
                );
                roles.insert(binding, (*kind, text(&object, "/roleRef/name").to_owned()));
            }
        }
    }
    Ok(roles)
}
