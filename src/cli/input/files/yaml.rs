//! Decodes YAML with the scalars of YAML 1.1, as kubectl does, and within the limits of a file.

use anyhow::{Result, anyhow};
use serde::de::DeserializeOwned;
use serde_saphyr::{
    DuplicateKeyPolicy, Error, MergeKeyPolicy, NonFiniteFloatPolicy, budget::BudgetBreach,
};

use super::{invisible, unrendered};

/// The most levels of a document, because each level needs a part of the stack.
const MAX_DEPTH: usize = 64;
/// The most bytes that aliases may add to the texts of a file.
const MAX_REPEATED: usize = 256 << 20;
/// The most keys and values that aliases may add to a file.
const MAX_REPEATED_VALUES: usize = 500_000;

/// Decodes the documents that are not empty. An error names the line, but does not quote it. `T`
/// gets a merge key as an ordinary key.
pub(super) fn decode<T: DeserializeOwned>(
    text: &str,
    max_entries: usize,
    infinite: NonFiniteFloatPolicy,
) -> Result<Vec<T>> {
    let all = usize::MAX;
    let options = serde_saphyr::options! {
        budget: serde_saphyr::budget! {
            // An entry has a key and a value.
            max_nodes: 2 * max_entries,
            max_recorded_anchor_events: MAX_REPEATED_VALUES,
            max_depth: MAX_DEPTH,
            max_total_scalar_bytes: text.len() + MAX_REPEATED,
            max_recorded_anchor_bytes: MAX_REPEATED,
            max_events: all,
            max_aliases: all,
            max_anchors: all,
            max_documents: all,
            enforce_alias_anchor_ratio: false,
        },
        alias_limits: serde_saphyr::alias_limits! { max_total_replayed_events: MAX_REPEATED_VALUES },
        duplicate_keys: DuplicateKeyPolicy::PassThrough,
        merge_keys: MergeKeyPolicy::AsOrdinary,
        non_finite_float_policy: infinite,
        legacy_octal_numbers: true,
        emit_comments: false,
        with_snippet: false,
    };
    serde_saphyr::from_multiple_with_options(text, options).map_err(|error| describe(&error, text))
}

fn describe(error: &Error, text: &str) -> anyhow::Error {
    let line = error.location().map_or(0, |it| it.line());
    match error {
        Error::AliasError { error, .. } => describe(error, text),
        Error::Budget {
            breach: BudgetBreach::Depth { .. },
            ..
        } => {
            anyhow!(
                "line {line}: the document has more than {MAX_DEPTH} levels, which is the limit"
            )
        }
        Error::Budget {
            breach: BudgetBreach::Nodes { nodes },
            ..
        } => {
            anyhow!(
                "the file has more than {} keys and values, which is the limit",
                nodes - 1
            )
        }
        Error::Budget { .. } | Error::AliasReplayLimitExceeded { .. } => anyhow!(
            "line {line}: aliases add more than {} MiB or {MAX_REPEATED_VALUES} values, which is \
             the limit",
            MAX_REPEATED >> 20
        ),
        _ if text.contains('\0') => anyhow!("{error}; save the file as UTF-8 text"),
        // The parser can fail at a later line, and its message does not show these causes.
        _ => match invisible::describe_first(text, 0).or(unrendered::describe_first(text, line)) {
            Some(cause) => anyhow!("{error}; {cause}"),
            None => anyhow!("{error}"),
        },
    }
}
