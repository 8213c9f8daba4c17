//! The program that gives the VFs of a node to pods: the device plugin or the DRA driver. A pool
//! chooses it, and annotations of the Node record it. They are on the Node, so that one version
//! covers them and the label that starts the programs.

use std::fmt;

use crate::{
    api::{PLUGIN_DISABLED, PLUGIN_DRA, PLUGIN_ENABLED, annotations::DEVICE_ALLOCATION},
    base::field_error::{FieldError, annotation_path},
};

/// The longest problem, in bytes.
pub(crate) const MAX_PROBLEM: usize = 512;

/// The program that gives VFs to pods.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum AllocationMode {
    #[default]
    DevicePlugin,
    Dra,
}

/// A step of the move to the other mode. The node drains or is drained in each of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MoveStep {
    /// The old program runs until no pod has a VF.
    Drain,
    /// The old program stops.
    Stop,
    /// The node has the new mode, whose program starts.
    Start,
}

/// The mode of a node, and its move.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct NodeAllocation {
    pub(crate) mode: AllocationMode,
    pub(crate) step: Option<MoveStep>,
}

impl AllocationMode {
    /// Parses the value of [`DEVICE_ALLOCATION`].
    pub(crate) fn parse(value: Option<&str>) -> Result<Self, FieldError> {
        match value {
            None | Some("device-plugin") => Ok(Self::DevicePlugin),
            Some("dra") => Ok(Self::Dra),
            Some(other) => Err(FieldError::invalid(
                annotation_path(DEVICE_ALLOCATION),
                other,
                "must be device-plugin or dra",
            )),
        }
    }

    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::DevicePlugin => "device-plugin",
            Self::Dra => "dra",
        }
    }

    pub(crate) fn other(self) -> Self {
        match self {
            Self::DevicePlugin => Self::Dra,
            Self::Dra => Self::DevicePlugin,
        }
    }
}

impl fmt::Display for AllocationMode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::DevicePlugin => "the device plugin",
            Self::Dra => "the DRA driver",
        })
    }
}

impl MoveStep {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Drain => "Drain",
            Self::Stop => "Stop",
            Self::Start => "Start",
        }
    }
}

impl NodeAllocation {
    /// Reads the annotations of a Node. An unknown value counts as a missing one.
    pub(crate) fn read(mode: Option<&str>, step: Option<&str>) -> Self {
        let mut steps = [MoveStep::Drain, MoveStep::Stop, MoveStep::Start].into_iter();
        Self {
            mode: AllocationMode::parse(mode).unwrap_or_default(),
            step: steps.find(|known| step == Some(known.as_str())),
        }
    }

    #[must_use]
    pub(crate) fn at(self, step: Option<MoveStep>) -> Self {
        Self { step, ..self }
    }

    /// Returns the mode that the node has after its move.
    pub(crate) fn target(self) -> AllocationMode {
        match self.step {
            Some(MoveStep::Drain | MoveStep::Stop) => self.mode.other(),
            Some(MoveStep::Start) | None => self.mode,
        }
    }

    /// Returns the value of the label that starts one of the programs. `is_enabled` is true if the
    /// node should have VFs. The driver runs as long as VFs exist, because the kubelet needs it to
    /// end their pods.
    pub(crate) fn label(self, is_enabled: bool, has_vfs: bool) -> &'static str {
        match self.mode {
            _ if self.step == Some(MoveStep::Stop) => PLUGIN_DISABLED,
            AllocationMode::DevicePlugin if is_enabled => PLUGIN_ENABLED,
            AllocationMode::Dra if is_enabled || has_vfs => PLUGIN_DRA,
            _ => PLUGIN_DISABLED,
        }
    }

    /// Returns true if a node with this label offers VFs, or does so after its move.
    pub(crate) fn is_serving(self, label: Option<&str>) -> bool {
        self.step.is_some() || matches!(label, Some(PLUGIN_ENABLED | PLUGIN_DRA))
    }

    /// Describes the move for users, if there is one.
    pub(crate) fn move_text(self) -> Option<String> {
        let mode = self.mode;
        let target = self.target();
        let step = match self.step? {
            MoveStep::Drain => "its pods with VFs must leave".to_owned(),
            MoveStep::Stop => format!("{mode} stops"),
            MoveStep::Start => format!("{mode} starts"),
        };
        Some(format!("the node moves to {target}: {step}"))
    }
}

/// Parses the value of [`DRA_DEVICES`]. Skips malformed entries.
pub(crate) fn dra_devices(text: &str) -> impl Iterator<Item = (&str, u32)> {
    text.split(',').filter_map(|entry| {
        let (resource, count) = entry.split_once('=')?;
        Some((resource, count.parse().ok()?))
    })
}
