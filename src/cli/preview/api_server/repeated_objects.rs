//! Warns about different documents for one object, such as a copied file that has kept its name.

use std::collections::HashMap;

use crate::{
    api::API_VERSION,
    base::text::escape_control,
    cli::input::files::{Document, workload},
};

/// The parts in which two documents can differ with an effect.
const CONTENT: [&str; 4] = [
    "/spec",
    "/data",
    "/metadata/labels",
    "/metadata/annotations",
];

/// Remembers the last document for each object.
pub(super) struct RepeatedObjects<'a> {
    /// The namespace of the custom resources that have none.
    namespace: &'a str,
    /// The key has the kind, the namespace and the name.
    last: HashMap<[&'a str; 3], &'a Document>,
}

impl<'a> RepeatedObjects<'a> {
    pub(super) fn new(namespace: &'a str) -> Self {
        Self {
            namespace,
            last: HashMap::new(),
        }
    }

    /// Adds a document. Returns a warning if it differs from the last one for its object.
    pub(super) fn add(&mut self, document: &'a Document) -> Option<String> {
        let object = &document.object;
        let namespace = if object["apiVersion"] == API_VERSION && workload::lacks_namespace(object)
        {
            self.namespace
        } else {
            workload::namespace_of(object)
        };
        let id = [
            object["kind"].as_str()?,
            namespace,
            object["metadata"]["name"].as_str()?,
        ];
        let earlier = self.last.insert(id, document)?;
        let differs = |part: &&str| earlier.object.pointer(part) != object.pointer(part);
        CONTENT.iter().any(differs).then(|| {
            format!(
                "metadata.name: {} and {} have different documents for this object, and the last \
                 one overwrites the first; rename or remove one of them, unless one is a patch",
                place(earlier),
                place(document)
            )
        })
    }
}

fn place(document: &Document) -> String {
    let file = match document.source.as_str() {
        "-" => "the standard input".into(),
        source => escape_control(source),
    };
    match document.line("metadata.name") {
        Some(line) => format!("{file} (line {line})"),
        None => file.into_owned(),
    }
}
