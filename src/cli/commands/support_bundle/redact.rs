//! Removes secret values from objects and logs.
//!
//! Any value of a variable, a header or an annotation can be a secret, so only the values of known
//! names stay. All other texts lose the parts that [`secret_text`] finds.

use std::collections::BTreeSet;

use clap::CommandFactory;
use serde_json::{Map, Value};

use super::secret_text::{self, REDACTED, is_secret_name};
use crate::{
    api::{
        API_VERSION, GROUP, MACHINE_CONFIG_GROUP, RESERVED_VARIABLES, annotations::OWNER_ANNOTATION,
    },
    settings::Settings,
};

const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";
/// The annotations whose prefix ends with one of these domains keep their values.
const KNOWN_DOMAINS: [&str; 6] = [
    GROUP,
    MACHINE_CONFIG_GROUP,
    "k8s.v1.cni.cncf.io",
    "v1.multus-cni.io",
    "deployment.kubernetes.io",
    "meta.helm.sh",
];
/// A shorter value, such as `true`, is too common to remove from logs.
const MIN_REMEMBERED: usize = 8;
/// The most values that are removed from logs, because each needs a search.
const MAX_REMEMBERED: usize = 1000;

pub(super) struct Redactor {
    /// The variables that configure the operator and the config daemon. None of them is a secret.
    known_variables: BTreeSet<String>,
    /// The values of the other variables. A program can log them.
    remembered: BTreeSet<String>,
}

impl Redactor {
    pub(super) fn new() -> Self {
        let command = Settings::command();
        let settings = command
            .get_arguments()
            .filter_map(|setting| setting.get_env()?.to_str());
        let names = settings.chain(RESERVED_VARIABLES);
        Self {
            known_variables: names.map(str::to_owned).collect(),
            remembered: BTreeSet::new(),
        }
    }

    pub(super) fn clean_object(&mut self, mut object: Value) -> Value {
        // `plan` merges files with these fields, and the times of the managers show if a config
        // daemon has read its spec.
        let is_custom = object["apiVersion"] == API_VERSION;
        if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut)
            && !is_custom
        {
            metadata.remove("managedFields");
            let annotations = metadata.get_mut("annotations");
            if let Some(annotations) = annotations.and_then(Value::as_object_mut) {
                annotations.remove(LAST_APPLIED);
            }
        }
        // No list of words finds the keys of every CNI plugin.
        if object["kind"] == "NetworkAttachmentDefinition"
            && object["metadata"]["annotations"][OWNER_ANNOTATION].is_null()
            && let Some(fields) = object.as_object_mut()
        {
            fields.remove("spec");
        }
        if let Some(status) = object.get_mut("status").and_then(Value::as_object_mut) {
            status.remove("images");
        }
        self.clean(&mut object);
        object
    }

    /// Cleans a text that a program has written, such as a log.
    pub(super) fn clean_message(&self, text: &str) -> String {
        let mut text = secret_text::remove(text);
        for value in self.remembered.iter().rev() {
            if text.contains(value) {
                text = text.replace(value, REDACTED);
            }
        }
        text
    }

    /// Cleans each text of a JSON value as a message.
    pub(super) fn clean_messages(&self, value: &mut Value) {
        match value {
            Value::String(text) => *text = self.clean_message(text),
            Value::Array(items) => items.iter_mut().for_each(|it| self.clean_messages(it)),
            Value::Object(fields) => fields.values_mut().for_each(|it| self.clean_messages(it)),
            _ => {}
        }
    }

    fn clean(&mut self, value: &mut Value) {
        match value {
            Value::String(text) => *text = secret_text::remove(text),
            Value::Array(items) => items.iter_mut().for_each(|item| self.clean(item)),
            Value::Object(fields) => {
                // The status of a pod can quote the variables in its spec.
                let status = fields.remove("status");
                for (name, field) in fields.iter_mut() {
                    self.clean_field(name, field);
                }
                if let Some(mut status) = status {
                    self.clean(&mut status);
                    fields.insert("status".to_owned(), status);
                }
            }
            _ => {}
        }
    }

    fn clean_field(&mut self, name: &str, field: &mut Value) {
        match (name, &mut *field) {
            // A changed label would change which nodes a policy selects.
            ("labels" | "nodeSelector" | "configDaemonNodeSelector" | "managedFields", _) => return,
            ("annotations", Value::Object(annotations)) => {
                return self.clean_annotations(annotations);
            }
            ("env" | "httpHeaders", Value::Array(variables)) => {
                for variable in variables {
                    let name = variable["name"].as_str().unwrap_or_default();
                    let is_known = self.known_variables.contains(name);
                    if let Some(value) = variable.get_mut("value")
                        && !is_known
                    {
                        self.redact(value);
                    }
                }
            }
            ("configDaemonEnvVars", Value::Object(variables)) => {
                variables.values_mut().for_each(|value| self.redact(value));
            }
            ("args" | "command", Value::Array(arguments)) => {
                let mut follows_secret_flag = false;
                for argument in arguments {
                    let text = argument.as_str().unwrap_or_default();
                    let is_flag = text.starts_with('-');
                    let is_secret_flag = is_flag && !text.contains('=') && is_secret_name(text);
                    if follows_secret_flag && !is_flag {
                        self.redact(argument);
                    }
                    follows_secret_flag = is_secret_flag;
                }
            }
            ("message" | "lastSyncError", Value::String(_)) => return self.clean_messages(field),
            (_, Value::String(_)) if is_secret_name(name) => self.redact(field),
            _ => {}
        }
        self.clean(field);
    }

    fn clean_annotations(&mut self, annotations: &mut Map<String, Value>) {
        for (key, value) in annotations {
            let (domain, name) = key.split_once('/').unwrap_or(("", key));
            if key == LAST_APPLIED
                && let Some(text) = value.as_str()
                && let Ok(mut applied) = serde_json::from_str::<Value>(text)
            {
                self.clean(&mut applied);
                *value = applied.to_string().into();
            // The injector can read the resource of a network from an annotation of any domain.
            } else if name == "resourceName" || KNOWN_DOMAINS.iter().any(|it| domain.ends_with(it))
            {
                self.clean(value);
            } else {
                *value = REDACTED.into();
            }
        }
    }

    fn redact(&mut self, value: &mut Value) {
        if let Some(text) = value.as_str().filter(|text| text.len() >= MIN_REMEMBERED)
            && self.remembered.len() < MAX_REMEMBERED
        {
            self.remembered.insert(text.to_owned());
        }
        *value = REDACTED.into();
    }
}
