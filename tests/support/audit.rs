//! The audit log of the API server for the ServiceAccounts in the operator's namespace. It shows
//! the writes of the operator and denied requests.

use std::{
    fs::File,
    io::{Read, Seek, SeekFrom},
    path::Path,
};

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::NAMESPACE;
use super::kinds::text;

/// A finished request.
#[derive(Debug, Clone)]
pub(crate) struct Call {
    /// `get`, `list`, `watch`, `create`, `update`, `patch`, `delete`.
    pub(crate) verb: String,
    /// The path and the query.
    pub(crate) uri: String,
    /// The name of the caller.
    #[allow(dead_code, reason = "only the cluster tests ask for it")]
    pub(crate) user: String,
    /// The HTTP status.
    pub(crate) code: u64,
    /// The `resourceVersion` after a write. Empty for reads, deletions and Secrets.
    #[allow(dead_code, reason = "only the soak asks for it")]
    pub(crate) version: String,
    /// The name and the bytes of the data of a ConfigMap after a write.
    #[allow(dead_code, reason = "only the benchmark asks for it")]
    pub(crate) config_map: Option<(String, usize)>,
}

impl Call {
    /// Returns true if the request can change an object. Leases do not count, because the operator
    /// renews them all the time. The dry runs that test the webhooks change nothing.
    pub(crate) fn is_write(&self) -> bool {
        matches!(
            self.verb.as_str(),
            "create" | "update" | "patch" | "delete" | "deletecollection"
        ) && !self.uri.contains("/leases")
            && !self.is_webhook_test()
    }

    fn is_webhook_test(&self) -> bool {
        self.uri
            .contains("fieldManager=sriov-operator-webhook-test")
    }

    /// Returns true if the API server has failed to call a webhook for a dry run of the operator.
    pub(crate) fn is_failed_webhook_test(&self) -> bool {
        self.code == 500 && self.is_webhook_test()
    }

    /// Returns true if a role does not allow the request.
    pub(crate) fn is_forbidden(&self) -> bool {
        self.code == 403
    }
}

/// Returns the audit policy.
pub(crate) fn policy() -> Value {
    let users = [format!("system:serviceaccounts:{NAMESPACE}")];
    json!({
        "apiVersion": "audit.k8s.io/v1",
        "kind": "Policy",
        "omitStages": ["RequestReceived", "ResponseStarted"],
        "omitManagedFields": true,
        "rules": [
            { "level": "Metadata", "userGroups": users, "resources": [{ "resources": ["secrets"] }] },
            // The response of a write shows if the object has changed.
            { "level": "RequestResponse", "userGroups": users, "verbs": ["create", "update", "patch"] },
            { "level": "Metadata", "userGroups": users },
            { "level": "None" },
        ],
    })
}

/// Reads the calls after `offset` in the log, with the oldest first, and moves `offset` to the end.
pub(crate) fn read(log: &Path, offset: &mut u64) -> Result<Vec<Call>> {
    let read = |offset| -> std::io::Result<Vec<u8>> {
        let mut file = File::open(log)?;
        file.seek(SeekFrom::Start(offset))?;
        let mut content = Vec::new();
        file.read_to_end(&mut content)?;
        Ok(content)
    };
    let mut content = read(*offset).with_context(|| format!("failed to read {}", log.display()))?;
    let complete = content.iter().rposition(|byte| *byte == b'\n');
    content.truncate(complete.map_or(0, |end| end + 1));
    *offset += u64::try_from(content.len())?;
    str::from_utf8(&content)?
        .lines()
        .map(|line| {
            let event: Value = serde_json::from_str(line)?;
            Ok(Call {
                verb: text(&event, "/verb").to_owned(),
                uri: text(&event, "/requestURI").to_owned(),
                user: text(&event, "/user/username").to_owned(),
                code: event["responseStatus"]["code"].as_u64().unwrap_or_default(),
                version: text(&event, "/responseObject/metadata/resourceVersion").to_owned(),
                config_map: config_map_size(&event["responseObject"]),
            })
        })
        .collect()
}

fn config_map_size(object: &Value) -> Option<(String, usize)> {
    let bytes = object["data"]
        .as_object()?
        .iter()
        .map(|(key, value)| key.len() + value.as_str().map_or(0, str::len))
        .sum();
    Some((text(object, "/metadata/name").to_owned(), bytes))
}
