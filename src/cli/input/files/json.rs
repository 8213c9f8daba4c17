//! Parses JSON values that follow each other, and finds the line of each key and value.

use std::{cell::Cell, fmt, io};

use anyhow::{Result, bail};
use serde::de::{self, DeserializeSeed, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::{Deserializer, Map, Value};

use super::{
    lines::{Excerpt, count_lines},
    tree::{Node, ParsedDocument, TreeBuilder},
};
use crate::base::json_scan::has_more_levels;

/// The most levels that `serde_json` decodes.
const MAX_DEPTH: usize = 127;

/// Returns true if a file is JSON for kubectl. YAML can also begin with a brace.
pub(super) fn is_json(text: &str) -> bool {
    let mut values = Deserializer::from_str(text).into_iter::<IgnoredAny>();
    text.trim_start().starts_with('{') && values.all(|it| it.is_ok())
}

/// Returns the text of each value in a file for which [`is_json`] is true.
pub(super) fn split(mut rest: Excerpt<'_>) -> impl Iterator<Item = Excerpt<'_>> {
    std::iter::from_fn(move || {
        let mut values = Deserializer::from_str(rest.text).into_iter::<IgnoredAny>();
        values.next()?.ok()?;
        Some(rest.take(values.byte_offset()))
    })
}

/// Parses one value.
pub(super) fn parse(excerpt: Excerpt<'_>, tree: &mut TreeBuilder) -> Result<ParsedDocument> {
    let Excerpt { text, skipped } = excerpt;
    let unread = Cell::new(text.as_bytes());
    let has_lines = tree.has_lines();
    let mut reader = JsonReader {
        text,
        unread: &unread,
        counted: 0,
        line: skipped + 1,
        tree,
        failure: None,
    };
    // The library is faster with a text than with a stream, but then hides its position.
    let result = if has_lines {
        reader.deserialize(&mut Deserializer::from_reader(WatchedBytes(&unread)))
    } else {
        reader.deserialize(&mut Deserializer::from_str(text))
    };
    match (reader.failure, result) {
        (Some(failure), _) => Err(failure),
        (None, Ok(())) => Ok(tree.finish(excerpt)),
        _ if has_more_levels(text, MAX_DEPTH) => {
            bail!("the document has more than {MAX_DEPTH} levels, which is the limit")
        }
        // The syntax is valid, so only these mistakes remain.
        (None, Err(error)) => bail!(
            "line {}: a number is too large, or a text has an invalid \\u escape",
            skipped + error.line()
        ),
    }
}

/// A stream that shows which bytes are still unread.
struct WatchedBytes<'a>(&'a Cell<&'a [u8]>);

impl io::Read for WatchedBytes<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut unread = self.0.get();
        let size = unread.read(buffer);
        self.0.set(unread);
        size
    }
}

/// Passes the keys and values of `serde_json` to the builder.
struct JsonReader<'a, 'b> {
    text: &'a str,
    unread: &'a Cell<&'a [u8]>,
    /// The bytes whose line breaks `line` contains.
    counted: usize,
    line: usize,
    tree: &'b mut TreeBuilder,
    /// The error of the builder, because an error of serde keeps only a text.
    failure: Option<anyhow::Error>,
}

impl<'a> JsonReader<'a, '_> {
    /// Moves to the line of the last token, and returns the text up to there. After a number, the
    /// library has read one more byte, which can be a line break.
    fn advance(&mut self) -> &'a str {
        let read = self.text.get(..self.text.len() - self.unread.get().len());
        let read = read.unwrap_or_default().trim_end();
        self.line += count_lines(read.get(self.counted..).unwrap_or_default());
        self.counted = read.len();
        read
    }

    fn scalar<E: de::Error>(&mut self, value: impl Into<Value>) -> Result<(), E> {
        let read = self.advance().trim_end_matches([',', ']', '}']);
        let word = read.rsplit([':', ',', '[']).next().unwrap_or_default();
        let node = self.tree.scalar(value.into(), word.trim(), self.line);
        self.add(Ok(node))
    }

    fn open(&mut self, empty: Value) {
        self.advance();
        self.tree.open(empty, self.line);
    }

    fn close<E: de::Error>(&mut self) -> Result<(), E> {
        let node = self.tree.close();
        self.add(node)
    }

    fn add<E: de::Error>(&mut self, node: Result<Node>) -> Result<(), E> {
        node.and_then(|it| self.tree.add(it)).map_err(|error| {
            self.failure = Some(error);
            E::custom("failed to build the document")
        })
    }
}

impl<'de> DeserializeSeed<'de> for &mut JsonReader<'_, '_> {
    type Value = ();

    fn deserialize<D: de::Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

macro_rules! visit_scalars {
    ($($method:ident: $type:ty),*) => {
        $(fn $method<E: de::Error>(self, value: $type) -> Result<(), E> {
            self.scalar(value)
        })*
    };
}

impl<'de> Visitor<'de> for &mut JsonReader<'_, '_> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        formatter.write_str("a value")
    }

    visit_scalars!(visit_bool: bool, visit_i64: i64, visit_u64: u64, visit_f64: f64);

    fn visit_unit<E: de::Error>(self) -> Result<(), E> {
        self.scalar(())
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<(), E> {
        self.advance();
        self.add(Ok(Node::new(text.into(), self.line)))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        self.open(Value::Array(Vec::new()));
        while items.next_element_seed(&mut *self)?.is_some() {}
        self.close()
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<(), A::Error> {
        self.open(Map::new().into());
        while fields.next_key_seed(&mut *self)?.is_some() {
            fields.next_value_seed(&mut *self)?;
        }
        self.close()
    }
}
