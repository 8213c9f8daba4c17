//! The images that the operator would replace by older ones. `helm get values` omits the default
//! images of a chart, so a migration can downgrade them unnoticed.

use std::collections::BTreeSet;

use anyhow::Result;
use serde_json::Value;

use super::report::DiffReport;
use crate::{
    cli::input::files::images::DeployedImage,
    rules::{
        model::image_name::ImageName,
        node::{cni::ovs_reads_no_vfs, config_daemon::is_older_release},
    },
};

/// Adds a warning for each image of a DaemonSet of the report that gets an older version.
pub(super) fn add_warnings(report: &mut DiffReport) -> Result<()> {
    let mut downgrades = BTreeSet::new();
    for change in &report.changes {
        for old in images(change.before.as_ref()) {
            let older = images(change.after.as_ref()).filter(|new| is_older(new, old));
            downgrades.extend(older.map(|new| (old, new)));
        }
    }
    let defaults = DeployedImage::all()?;
    for (old, new) in downgrades {
        let program = ImageName::parse(old).program();
        let value = defaults
            .iter()
            .find(|it| ImageName::parse(&it.image).program() == program);
        let remedy = match value {
            _ if ovs_reads_no_vfs(old) => {
                "Accept this, because the newer version fails for each pod with a VF".to_owned()
            }
            Some(value) => format!("To keep the running one, set images.{} to it", value.name),
            None => "To keep the running one, set its chart value below images".to_owned(),
        };
        let warning = format!("the image {old} would be downgraded to {new}. {remedy}");
        report.warnings.push(warning);
    }
    Ok(())
}

fn images(object: Option<&Value>) -> impl Iterator<Item = &str> {
    let pod = object.and_then(|it| it.pointer("/spec/template/spec"));
    let lists = ["initContainers", "containers"].map(|list| pod?.get(list)?.as_array());
    let containers = lists.into_iter().flatten().flatten();
    containers.filter_map(|container| container["image"].as_str())
}

/// Compares two images of one program. Another name can belong to a vendor with its own versions.
fn is_older(new: &str, old: &str) -> bool {
    let [new_name, old_name] = [new, old].map(ImageName::parse);
    let versions = new_name.version().zip(old_name.version());
    new_name.program() == old_name.program()
        && versions.map_or_else(|| is_older_release(new, old), |(new, old)| new < old)
}
