//! Finds the configs, policies and pools of a dump that the schemas of their CRDs deny. A user can
//! write or edit a dump, and the decoders ignore an unknown field and accept each text.

use crate::{
    base::{
        object::ObjectTexts as _,
        text::{MAX_LINE, ShortList, shorten},
    },
    cli::{
        input::{cluster::misplaced::ALL_KINDS, files::Document},
        preview::api_server::{resource_check::schema_errors, schema::Schema},
    },
};

/// The most objects that get their own warning.
const MAX_OBJECTS: usize = 3;

/// The invalid objects of a dump.
#[derive(Default)]
pub(crate) struct InvalidObjects {
    warnings: Vec<String>,
    /// The number of objects without their own warning.
    unnamed: usize,
}

impl InvalidObjects {
    /// Adds an object if it is invalid. Omits the fields that one of the `notes` about it names.
    pub(crate) fn add(&mut self, document: Document, notes: &[String]) {
        let Document {
            source, mut object, ..
        } = document;
        let Some(&kind) = ALL_KINDS.iter().find(|it| object["kind"] == it.as_str()) else {
            return;
        };
        let is_named = |field: &str| notes.iter().any(|it| it.contains(&format!("{field}: ")));
        let errors: ShortList = schema_errors(Schema::of(kind), &mut object)
            .iter()
            .filter(|error| !is_named(error.field()))
            .map(|error| shorten(&error.to_string(), MAX_LINE).into_owned())
            .collect();
        if errors.is_empty() {
            return;
        }
        if self.warnings.len() == MAX_OBJECTS {
            self.unnamed += 1;
            return;
        }
        let name = object.name();
        self.warnings.push(format!(
            "{source}: {} {} in --cluster-state is invalid, so the result can be wrong: {}",
            kind.as_str(),
            shorten(name, MAX_LINE),
            errors.join("; ")
        ));
    }

    /// Returns a warning for each of the first objects, and one that counts the others.
    pub(crate) fn into_warnings(mut self) -> Vec<String> {
        if self.unnamed > 0 {
            let ending = if self.unnamed == 1 { "" } else { "s" };
            self.warnings.push(format!(
                "--cluster-state has {} more invalid object{ending}",
                self.unnamed
            ));
        }
        self.warnings
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        cli::input::files::{FileLimit, input},
        testing::{custom_resource, data_path, policy_spec, world_objects},
    };

    fn warnings(objects: impl IntoIterator<Item = Value>, notes: &[String]) -> Vec<String> {
        let mut invalid = InvalidObjects::default();
        for object in objects {
            invalid.add(Document::new("dump.yaml", object), notes);
        }
        invalid.into_warnings()
    }

    fn policy(change: &Value) -> Value {
        custom_resource("SriovNetworkNodePolicy", "p", policy_spec("ens1f0", change))
    }

    #[test]
    fn a_warning_names_the_file_the_object_and_its_fields() {
        let config = json!({"configurationMode": "Systemd", "disabledrain": true});
        let pool = json!({"maxunavailable": 2});
        let objects = [
            custom_resource("SriovOperatorConfig", "default", config),
            policy(&json!({"devicetype": "vfio-pci"})),
            custom_resource("SriovNetworkPoolConfig", "a", pool),
        ];
        let found = warnings(objects, &[]);
        assert_eq!(found.len(), 3, "{found:?}");
        for (index, said) in [
            (
                0,
                "dump.yaml: SriovOperatorConfig default in --cluster-state",
            ),
            (0, "spec.configurationMode: Unsupported value: \"Systemd\""),
            (0, "spec.disabledrain: "),
            (1, "spec.devicetype: "),
            (2, "spec.maxunavailable: "),
        ] {
            assert!(found[index].contains(said), "{found:?}");
        }
    }

    #[test]
    fn many_mistakes_get_a_short_warning() {
        let long = "x".repeat(10_000);
        let fields = (0..20).map(|index| (format!("{long}{index}"), json!(1)));
        let found = warnings(vec![policy(&Value::Object(fields.collect())); 50], &[]);
        assert_eq!(found[3..], ["--cluster-state has 47 more invalid objects"]);
        assert!(found[0].ends_with("; and 17 more") && found[0].len() < 1000);
    }

    #[test]
    fn a_field_is_named_once() {
        let note = "the policy is ignored: spec.numVfs: Invalid value".to_owned();
        let objects = [policy(&json!({"numVfs": "8"}))];
        assert_eq!(warnings(objects.clone(), &[]).len(), 1);
        assert_eq!(warnings(objects, &[note]), [""; 0]);
    }

    #[test]
    fn the_objects_of_a_cluster_get_no_warning() {
        let files = ["seed", "rollout", "new-node"].map(|name| data_path(&format!("{name}.yaml")));
        let dumps = input::read(&files, FileLimit::Dump).unwrap();
        let objects = dumps.into_iter().map(|it| it.object).chain(world_objects());
        assert_eq!(warnings(objects, &[]), [""; 0]);
    }
}
