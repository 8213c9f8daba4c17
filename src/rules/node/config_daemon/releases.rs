//! The known releases of the config daemon, and what a change of the image does to a node.
//!
//! A config daemon compares its files on the host byte by byte, and reboots for a difference.
//! Version 1.7 has changed the file of systemd mode, and the drop-in of Open vSwitch.

use super::{
    change::{NodeChange, NodeEffect},
    node::writes_ovs_unit,
    predict_changes,
    reported::ReportedNode,
    view::RolloutView,
};
use crate::{
    api::SriovNetworkNodeStateSpec,
    rules::model::{daemon_settings::DaemonSettings, image_name::ImageName},
};

/// The tags of the known releases from the oldest, each with true if it writes the files of version
/// 1.7.
const RELEASES: [(&str, bool); 4] = [
    ("v1.5.0", false),
    ("v1.6.0", false),
    ("249e20012faf17b4f38057f29608bde2b21c5c9a", false),
    ("v1.7.0", true),
];

/// The difference between the files that two images write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ImageChange {
    SameFiles,
    /// A tag is unknown, or the table does not compare the two releases.
    Unknown,
    OtherFiles,
}

impl ImageChange {
    /// Compares two images. A mirror or a digest does not change the release of a tag.
    pub(crate) fn new(old: &str, new: &str) -> Self {
        match release(old).zip(release(new)) {
            Some((old, new)) if old == new => Self::SameFiles,
            Some(((_, old), (_, new))) if old != new => Self::OtherFiles,
            _ => Self::Unknown,
        }
    }

    /// Returns what a new `ovsConfig` does to the files that an image writes.
    pub(crate) fn for_ovs_config(image: &str) -> Self {
        match release(image) {
            Some((_, false)) => Self::SameFiles,
            Some((_, true)) => Self::OtherFiles,
            None => Self::Unknown,
        }
    }

    /// Returns the worst effect of the new image on a node that has applied its spec, if that is a
    /// drain or a reboot.
    pub(crate) fn effect_on(
        self,
        reported: &ReportedNode,
        spec: &SriovNetworkNodeStateSpec,
        settings: DaemonSettings,
    ) -> Option<NodeChange> {
        let view = RolloutView {
            reported,
            before: spec,
            after: spec,
            is_spec_changed: false,
            settings_before: DaemonSettings {
                daemon_pod: !settings.daemon_pod,
                ..settings
            },
            settings,
        };
        let mut changes = predict_changes(&view);
        let reboot = |text| NodeChange::of_node(NodeEffect::Restart, text);
        match self {
            Self::SameFiles => {}
            Self::OtherFiles if settings.uses_systemd => {
                changes.push(reboot("the file of systemd mode changes"));
            }
            Self::Unknown if settings.uses_systemd => {
                changes.push(reboot("if the file of systemd mode changes").uncertain());
            }
            _ if !writes_ovs_unit(&view) => {}
            Self::OtherFiles => {
                changes.push(reboot("switchdev, if they have Open vSwitch").uncertain());
            }
            Self::Unknown => {
                changes.push(reboot("switchdev, if the unit of Open vSwitch changes").uncertain());
            }
        }
        let disruptive = changes
            .into_iter()
            .filter(|it| matches!(it.effect, NodeEffect::Drain | NodeEffect::Restart));
        disruptive.max_by_key(|it| (it.effect, it.is_certain))
    }
}

/// Returns true if both tags are known, and the first one is older. A tag can be a commit.
pub(crate) fn is_older_release(image: &str, other: &str) -> bool {
    let position = |image| RELEASES.iter().position(|it| Some(*it) == release(image));
    position(image)
        .zip(position(other))
        .is_some_and(|(own, other)| own < other)
}

fn release(image: &str) -> Option<(&'static str, bool)> {
    let tag = ImageName::parse(image).tag?;
    RELEASES.into_iter().find(|(known, _)| *known == tag)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{ImageChange::*, *};
    use crate::{api::SriovNetworkNodeStateStatus, testing::object};

    #[test]
    fn only_known_tags_are_compared() {
        for (old, new, expected) in [
            ("a/b:v1.6.0", "a/b:v1.7.0", OtherFiles),
            (
                "a/b:v1.7.0",
                "a/b:249e20012faf17b4f38057f29608bde2b21c5c9a",
                OtherFiles,
            ),
            ("a/b:v1.7.0", "mirror:5000/b:v1.7.0@sha256:12", SameFiles),
            ("a/b:v1.5.0", "a/b:v1.6.0", Unknown),
            ("a/b:latest", "c/b:latest", Unknown),
            ("a/b:v1.7.0", "mirror:5000/b@sha256:12", Unknown),
        ] {
            assert_eq!(ImageChange::new(old, new), expected, "{old} -> {new}");
        }
    }

    #[test]
    fn only_a_config_daemon_since_1_7_writes_ovs_config() {
        let changes = ["b:v1.6.0", "b:v1.7.0", "b:main"].map(ImageChange::for_ovs_config);
        assert_eq!(changes, [SameFiles, OtherFiles, Unknown]);
    }

    #[test]
    fn a_new_image_reboots_systemd_nodes_and_switchdev_nodes() {
        let (reboot, drain) = (NodeEffect::Restart, NodeEffect::Drain);
        for (change, mode, is_external, uses_systemd, expected) in [
            (OtherFiles, "legacy", false, false, None),
            (OtherFiles, "legacy", false, true, Some((reboot, true))),
            (Unknown, "legacy", false, true, Some((reboot, false))),
            (SameFiles, "switchdev", false, true, None),
            (OtherFiles, "switchdev", false, false, Some((reboot, false))),
            (SameFiles, "legacy", true, false, Some((drain, true))),
        ] {
            let vfs = [json!({"vfID": 0, "pciAddress": "v", "driver": "iavf"})];
            let pf = json!({"pciAddress": "a", "numVfs": 1, "totalvfs": 8, "eSwitchMode": mode, "Vfs": vfs});
            let status: SriovNetworkNodeStateStatus =
                object(json!({"syncStatus": "Succeeded", "interfaces": [pf]}));
            let spec = object(json!({"interfaces": [{
                "pciAddress": "a", "numVfs": 1, "eSwitchMode": mode, "externallyManaged": is_external,
                "vfGroups": [{"vfRange": "0-0"}],
            }]}));
            let settings = DaemonSettings {
                uses_systemd,
                ..DaemonSettings::default()
            };
            let found = change.effect_on(&(&status).into(), &spec, settings);
            assert_eq!(
                found.as_ref().map(|it| (it.effect, it.is_certain)),
                expected,
                "{found:?}"
            );
        }
    }
}
