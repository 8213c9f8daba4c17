//! The definition of a component. Each file in `components` contains one.

use serde::Serialize;
use serde_json::{Map, Value};

use super::{ComponentError, ObjectName, RenderInput, RenderWarning, context::to_value};
use crate::api::SriovOperatorConfigSpec;

/// A component that the config can deploy.
pub(super) struct ComponentDefinition {
    /// The name in conditions, metrics and on the command line, and the directory of the templates.
    pub(super) name: &'static str,
    /// Every object that the templates can create, in the order in which the operator applies them.
    pub(super) objects: &'static [ObjectName],
    /// Objects that earlier versions created, and that the operator deletes.
    pub(super) former_objects: &'static [ObjectName],
    /// Returns whether the config enables the component.
    pub(super) is_enabled: fn(&SriovOperatorConfigSpec) -> bool,
    /// Returns the template values of an enabled component, or `None` if the platform does not have
    /// the component.
    pub(super) values: fn(&RenderInput<'_>) -> Result<Option<ComponentValues>, ComponentError>,
}

/// The values that a component adds to the context of its templates.
#[derive(Default)]
pub(super) struct ComponentValues {
    pub(super) values: Map<String, Value>,
    /// Parts of the config or of the settings that the component ignores.
    pub(super) warnings: Vec<RenderWarning>,
}

impl ComponentValues {
    pub(super) fn with(
        mut self,
        name: &str,
        value: impl Serialize,
    ) -> Result<Self, ComponentError> {
        self.values.insert(name.to_owned(), to_value(value)?);
        Ok(self)
    }
}
