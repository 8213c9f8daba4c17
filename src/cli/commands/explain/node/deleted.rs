//! Explains a node state that has outlasted its Node.

use super::facts::NodeFacts;
use crate::{
    api::KEEP_STATE_UNTIL,
    base::{field_error::annotation_path, time::expiry_text},
    cli::{
        commands::explain::explanation::{Evidence, Explanation},
        input::cluster::Readable,
    },
};

/// Returns the only answer about such a node.
pub(super) fn explain(facts: &NodeFacts) -> Option<Explanation> {
    let Readable::Read(None) = facts.node else {
        return None;
    };
    let until = facts
        .judged()
        .and_then(|it| it.state.written.keep_until.as_deref());
    let end = until.and_then(|it| it.parse().ok());
    let when = end.map_or_else(|| "later".to_owned(), |it| expiry_text(it, facts.now));
    let text = format!(
        "The Node is deleted, and its node state expires {when}. Until then, a server that joins \
         under this name gets the same settings. If the server does not return, you can delete \
         the node state now."
    );
    let field = annotation_path(KEEP_STATE_UNTIL);
    Some(Explanation::information(
        &text,
        vec![Evidence::new(
            &facts.state_name(),
            &field,
            until.unwrap_or("missing"),
        )],
        facts.kubectl(&format!("delete sriovnetworknodestate {}", facts.name)),
    ))
}
