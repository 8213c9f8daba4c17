//! The result of a validation: errors and warnings, and their text within the limits of the API
//! server.

use std::{collections::BTreeSet, sync::Arc};

use crate::{
    base::{
        field_error::{FieldError, FieldErrorKind, join_errors},
        text::limit_warnings,
    },
    rules::{
        model::ParsedPolicy,
        validate::{affected_nodes::AffectedNodes, firmware_risks::FirmwareRisks},
    },
};

/// The most errors in a response.
const MAX_ERRORS: usize = 100;

/// The result of validating an object. The object is allowed if there are no errors.
#[derive(Clone, Debug, Default)]
pub struct Validation {
    errors: Vec<FieldError>,
    more_errors: usize,
    temporary: bool,
    /// True if an error would end with a change or the deletion of another policy.
    has_conflict: bool,
    warnings: Vec<(WarningKind, String)>,
    admitted: Option<Arc<ParsedPolicy>>,
}

/// The facts on which a warning depends. A command that only guesses these facts leaves the warning
/// out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum WarningKind {
    /// The object itself.
    Object,
    /// The nodes that the warning names.
    Nodes,
    /// The nodes that drain or reboot.
    Rollout,
    /// The nodes that the object shares with these objects of its kind. Each of them would get a
    /// warning about the same mistake.
    Pair(BTreeSet<String>),
    /// No policy creates the resource of a network.
    MissingResource,
    /// The devices that the policies give to the resource of a network.
    Devices,
    /// The feature gate for bridges is off.
    BridgeGate,
    /// The pools, the config and the nodes, which decide whom a protection covers.
    Protection,
}

impl WarningKind {
    pub(crate) fn pair_with(other: &str) -> Self {
        Self::Pair(BTreeSet::from([other.to_owned()]))
    }
}

/// One item of `status.details.causes`.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct StatusCause {
    /// The field path, which is never empty.
    pub field: String,
    /// A reason such as `FieldValueInvalid`.
    pub reason: &'static str,
    /// The error on one line, without the field.
    pub message: String,
}

impl From<&FieldError> for StatusCause {
    fn from(error: &FieldError) -> Self {
        Self {
            field: error.field().to_owned(),
            reason: error.kind().reason(),
            message: error.message(),
        }
    }
}

impl Validation {
    pub(crate) fn add_error(&mut self, error: FieldError) {
        self.add_error_with(|| error);
    }

    /// Adds an error. It is created only if the response contains it.
    pub(crate) fn add_error_with(&mut self, error: impl FnOnce() -> FieldError) {
        if self.errors.len() < MAX_ERRORS {
            self.errors.push(error());
        } else {
            self.more_errors += 1;
        }
    }

    pub(crate) fn add_errors(&mut self, errors: impl IntoIterator<Item = FieldError>) {
        for error in errors {
            self.add_error(error);
        }
    }

    /// Adds an error that another policy causes.
    pub(crate) fn add_conflict(&mut self, error: impl FnOnce() -> FieldError) {
        self.has_conflict = true;
        self.add_error_with(error);
    }

    pub(crate) fn has_conflict(&self) -> bool {
        self.has_conflict
    }

    /// Makes a conflict a temporary error, because the other policy may have changed a moment ago.
    pub(crate) fn mark_unconfirmed(&mut self, reason: &impl std::fmt::Display) {
        self.temporary = true;
        self.add_warning(format!(
            "the operator could not confirm the conflict, so try again if you have just changed \
             or deleted the other policy: {reason}"
        ));
    }

    /// Adds a temporary error. The response uses 403, because `kubectl apply --force` deletes and
    /// recreates the object after a 422.
    pub(crate) fn add_temporary_error(&mut self, error: FieldError) {
        self.temporary = true;
        self.add_error(error);
    }

    pub(crate) fn add_warning(&mut self, warning: impl Into<String>) {
        self.add_warning_of(WarningKind::Object, warning);
    }

    pub(crate) fn add_warning_of(&mut self, kind: WarningKind, warning: impl Into<String>) {
        self.warnings.push((kind, warning.into()));
    }

    /// Adds a warning if nodes drain or restart.
    pub(crate) fn warn_about_nodes(&mut self, affected: &AffectedNodes) {
        self.warnings
            .extend(affected.warning().map(|it| (WarningKind::Rollout, it)));
    }

    /// Adds the warnings about firmware before all others.
    pub(crate) fn warn_about_risks(&mut self, risks: &FirmwareRisks<'_>) {
        let warnings = risks.warnings().into_iter();
        self.warnings
            .splice(..0, warnings.map(|it| (WarningKind::Rollout, it)));
    }

    /// Records the validated policy, for [`Self::admitted`].
    pub(crate) fn admit(&mut self, policy: ParsedPolicy) {
        self.admitted = Some(Arc::new(policy));
    }

    /// Returns true if there is an error at `field` or below it.
    pub(crate) fn has_error_at(&self, field: &str) -> bool {
        self.errors.iter().any(|error| {
            error
                .field()
                .strip_prefix(field)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
        })
    }

    /// Returns true if the object may be stored.
    pub fn is_allowed(&self) -> bool {
        self.errors.is_empty()
    }

    /// Returns true if an error is temporary, so that the response uses 403 `Forbidden` instead of
    /// 422 `Invalid`.
    pub(crate) fn is_temporary(&self) -> bool {
        self.temporary
    }

    /// Returns the errors, at most 100.
    pub fn errors(&self) -> &[FieldError] {
        &self.errors
    }

    /// Returns the policy if it is allowed. Later policies are compared with it, although the
    /// caches do not show it yet.
    pub fn admitted(&self) -> Option<&Arc<ParsedPolicy>> {
        if !self.is_allowed() {
            return None;
        }
        self.admitted.as_ref()
    }

    /// Returns `status.message` of a denial: at most 20 errors on one line, and the number of the
    /// rest.
    pub fn status_message(&self) -> String {
        join_errors(&self.errors, self.more_errors)
    }

    /// Returns `status.details.causes` of a denial: one per error, and one with the number of the
    /// errors beyond 100.
    pub fn causes(&self) -> Vec<StatusCause> {
        let mut causes: Vec<StatusCause> = self.errors.iter().map(StatusCause::from).collect();
        if self.more_errors > 0 {
            causes.push(StatusCause {
                field: "spec".into(),
                reason: FieldErrorKind::Invalid.reason(),
                message: format!("{} more errors", self.more_errors),
            });
        }
        causes
    }

    /// Returns the warnings, limited so that the API server drops none.
    pub fn warnings(&self) -> Vec<String> {
        self.warnings_of(|_| true)
    }

    /// Returns the warnings of some kinds, with the limits of [`Self::warnings`].
    pub(crate) fn warnings_of(&self, is_wanted: impl Fn(&WarningKind) -> bool) -> Vec<String> {
        let wanted = self.warnings.iter().filter(|(kind, _)| is_wanted(kind));
        limit_warnings(wanted.map(|(_, text)| text.clone()).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_and_causes_contain_all_errors() {
        let mut validation = Validation::default();
        assert!(validation.is_allowed());
        validation.add_error(FieldError::invalid("spec.numVfs", 65, "too many"));
        validation.add_error(FieldError::required("spec.resourceName", "the name"));
        assert!(!validation.is_allowed() && !validation.is_temporary());
        assert_eq!(
            validation.status_message(),
            "spec.numVfs: Invalid value: 65: too many; spec.resourceName: Required value: the name"
        );
        assert_eq!(
            validation.causes(),
            [
                StatusCause {
                    field: "spec.numVfs".into(),
                    reason: "FieldValueInvalid",
                    message: "Invalid value: 65: too many".into()
                },
                StatusCause {
                    field: "spec.resourceName".into(),
                    reason: "FieldValueRequired",
                    message: "Required value: the name".into()
                },
            ]
        );
    }

    #[test]
    fn errors_above_the_limit_are_counted() {
        let mut validation = Validation::default();
        for i in 0..150 {
            validation.add_error(FieldError::invalid(format!("spec.x[{i}]"), i, "no"));
        }
        let message = validation.status_message();
        assert!(message.contains("spec.x[19]") && !message.contains("spec.x[20]"));
        assert!(message.ends_with("; and 130 more errors"), "{message}");
        let causes = validation.causes();
        assert_eq!(causes.len(), 101);
        assert!(causes.iter().all(|c| !c.field.is_empty()));
        assert_eq!(
            causes.last().map(|c| c.message.as_str()),
            Some("50 more errors")
        );
    }

    #[test]
    fn warnings_are_within_the_limits_of_the_api_server() {
        let mut validation = Validation::default();
        validation.add_warning("a\nb");
        for _ in 0..14 {
            validation.add_warning("ü".repeat(400));
        }
        let warnings = validation.warnings();
        assert_eq!(warnings.len(), 11);
        assert_eq!(warnings.first().map(String::as_str), Some("a b"));
        assert_eq!(
            warnings.last().map(String::as_str),
            Some("and 5 more warnings")
        );
        assert!(warnings.iter().all(|w| w.chars().count() <= 256));
    }

    #[test]
    fn a_field_has_an_error_if_a_field_below_it_has_one() {
        let mut validation = Validation::default();
        validation.add_error(FieldError::invalid("spec.nicSelector.pfNames[0]", "", "no"));
        assert!(validation.has_error_at("spec.nicSelector"));
        assert!(validation.has_error_at("spec.nicSelector.pfNames"));
        assert!(!validation.has_error_at("spec.nic"));
        assert!(!validation.has_error_at("spec.nodeSelector"));
    }
}
