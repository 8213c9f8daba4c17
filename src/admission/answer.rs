//! Writes a [`Decision`] as an `AdmissionReview` v1.

use base64::{Engine, prelude::BASE64_STANDARD};
use serde::Serialize;

use super::decision::{Decision, Denial};

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct AdmissionReview<'a> {
    api_version: &'static str,
    kind: &'static str,
    response: AdmissionResponse<'a>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct AdmissionResponse<'a> {
    uid: &'a str,
    allowed: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<&'a Denial>,
    #[serde(skip_serializing_if = "Option::is_none")]
    patch_type: Option<&'static str>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    warnings: &'a [String],
}

/// The end of the JSON text of a review.
const END: &str = "}}";

/// Returns the JSON text of the response to the request `uid`.
pub(super) fn encode(uid: &str, decision: &Decision) -> Result<Vec<u8>, serde_json::Error> {
    let (response, patch) = match decision {
        Decision::Allow { patch, warnings } => {
            let response = AdmissionResponse {
                uid,
                allowed: true,
                status: None,
                patch_type: patch.is_some().then_some("JSONPatch"),
                warnings,
            };
            (response, patch.as_deref())
        }
        Decision::Deny { denial, warnings } => {
            let response = AdmissionResponse {
                uid,
                allowed: false,
                status: Some(denial),
                patch_type: None,
                warnings,
            };
            (response, None)
        }
    };
    let mut text = serde_json::to_vec(&AdmissionReview {
        api_version: "admission.k8s.io/v1",
        kind: "AdmissionReview",
        response,
    })?;
    if let Some(patch) = patch {
        // The patch is appended as text, because the serializer would spend time on a search for
        // characters to escape.
        text.truncate(text.len().saturating_sub(END.len()));
        let mut text = String::from_utf8(text).map_err(serde::ser::Error::custom)?;
        text.reserve(patch.len() / 3 * 4 + 32);
        text.push_str(r#","patch":""#);
        BASE64_STANDARD.encode_string(patch, &mut text);
        text.push('"');
        text.push_str(END);
        return Ok(text.into_bytes());
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{admission::decision::StatusDetails, rules::validate::StatusCause};

    fn encoded(decision: &Decision) -> Value {
        serde_json::from_slice(&encode("u-1", decision).unwrap()).unwrap()
    }

    #[test]
    fn an_allowed_request_has_a_short_response() {
        assert_eq!(
            encoded(&Decision::allow()),
            json!({
                "apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview",
                "response": {"uid": "u-1", "allowed": true},
            })
        );
    }

    #[test]
    fn a_patch_is_encoded_in_base64() {
        let patch = br#"[{"op":"add","path":"/spec/priority","value":99}]"#.to_vec();
        let answer = encoded(&Decision::allow_with(Some(patch.clone()), Vec::new()));
        assert_eq!(answer["response"]["patchType"], "JSONPatch");
        let bytes = BASE64_STANDARD
            .decode(answer["response"]["patch"].as_str().unwrap())
            .unwrap();
        assert_eq!(bytes, patch);
    }

    #[test]
    fn a_denial_contains_message_and_causes() {
        let denial = Denial {
            details: Some(StatusDetails {
                group: "sriovnetwork.openshift.io",
                kind: "SriovNetworkNodePolicy",
                name: "p".into(),
                causes: vec![StatusCause {
                    reason: "FieldValueInvalid",
                    message: "Invalid value: 65: at most 64".into(),
                    field: "spec.numVfs".into(),
                }],
            }),
            ..Denial::invalid("spec.numVfs: Invalid value: 65: at most 64")
        };
        let answer = encoded(&Decision::deny_with(denial, vec!["odd".into()]));
        assert_eq!(
            answer["response"],
            json!({
                "uid": "u-1", "allowed": false, "warnings": ["odd"],
                "status": {
                    "code": 422, "reason": "Invalid",
                    "message": "spec.numVfs: Invalid value: 65: at most 64",
                    "details": {
                        "group": "sriovnetwork.openshift.io", "kind": "SriovNetworkNodePolicy", "name": "p",
                        "causes": [{
                            "reason": "FieldValueInvalid", "field": "spec.numVfs",
                            "message": "Invalid value: 65: at most 64",
                        }],
                    },
                },
            })
        );
    }
}
