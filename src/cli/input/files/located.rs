//! Reads the documents that a user wrote, with the line of each field and the probable mistakes.

use std::{collections::HashSet, fmt};

use anyhow::{Result, bail};
use serde::{
    Deserialize, Deserializer,
    de::{MapAccess, SeqAccess, Visitor},
};
use serde_json::{Map, Number, Value};
use serde_saphyr::{Location, NonFiniteFloatPolicy::PassThrough, Spanned};

use super::{invisible, lines::Lines, yaml};
use crate::base::text::quote;

/// The most warnings about one document.
const MAX_WARNINGS: usize = 20;

/// A document of a file.
#[derive(Debug, Default)]
pub(super) struct ParsedDocument {
    pub(super) value: Value,
    pub(super) lines: Lines,
    /// The probable mistakes that kubectl accepts.
    pub(super) warnings: Vec<String>,
}

impl From<Value> for ParsedDocument {
    fn from(value: Value) -> Self {
        Self {
            value,
            ..Self::default()
        }
    }
}

/// Parses the documents of a text that follows `skipped` lines.
pub(super) fn parse(text: &str, skipped: usize, max_entries: usize) -> Result<Vec<ParsedDocument>> {
    let nodes: Vec<Spanned<Located>> = yaml::decode(text, max_entries, PassThrough)?;
    let starts = nodes.iter().map(|node| bytes(node.defined).start);
    let starts: Vec<usize> = starts.chain([text.len()]).collect();
    let mut documents: Vec<ParsedDocument> = Vec::new();
    let mut is_separated = true;
    for (node, range) in nodes.into_iter().zip(starts.windows(2)) {
        let own_text = text.get(range[0]..range[1]).unwrap_or_default();
        let mut reader = Reader {
            text,
            skipped,
            warnings: Vec::new(),
        };
        let line = reader.line(node.defined);
        if let Some(last) = documents.last_mut().filter(|_| !is_separated) {
            last.warnings.push(format!(
                "line {line}: kubectl ignores this document; separate objects with --- on a line \
                 that ends with LF or CRLF"
            ));
        } else {
            let (value, lines) = reader.convert(node, "")?;
            let slip = invisible::describe_first(own_text, line - 1);
            let warnings = slip.into_iter().chain(reader.warnings).take(MAX_WARNINGS);
            documents.push(ParsedDocument {
                value,
                lines,
                warnings: warnings.collect(),
            });
        }
        is_separated = own_text.contains("\n---");
    }
    Ok(documents)
}

struct Reader<'a> {
    text: &'a str,
    skipped: usize,
    warnings: Vec<String>,
}

impl Reader<'_> {
    /// Returns the value of a key. The key of a document is empty.
    fn convert(&mut self, node: Spanned<Located>, key: &str) -> Result<(Value, Lines)> {
        let line = self.line(node.referenced);
        let mut lines = Lines {
            line: Some(line),
            ..Lines::default()
        };
        let text = self.text.get(bytes(node.defined)).unwrap_or_default();
        let value = match node.value {
            Located::Scalar(value) if value.is_string() || value.is_null() => value,
            // kubectl reads a number that is too large, such as the hash 1234e567, as a text.
            Located::Infinite if text.ends_with(|it: char| it.is_ascii_digit()) => text.into(),
            Located::Infinite => {
                bail!("line {line}: a number must be finite; for a text, add quotes")
            }
            Located::Scalar(value) => {
                let is_octal = value.is_i64() && text.parse().is_ok_and(|it: i64| value != it);
                // File modes are octal on purpose.
                if is_octal && !matches!(key, "mode" | "defaultMode") {
                    self.warnings.push(format!(
                        "line {line}: {text} is an octal number and means {value}; \
                        remove the leading zero, or add quotes for a text"
                    ));
                }
                lines.unquoted = Some(text.into());
                value
            }
            Located::List(nodes) => {
                let mut items = Vec::new();
                for (index, node) in nodes.into_iter().enumerate() {
                    let (item, part) = self.convert(node, "items")?;
                    lines.parts.insert(index.to_string(), part);
                    items.push(item);
                }
                items.into()
            }
            Located::Map(entries) => self.fields(entries, key.is_empty(), &mut lines)?.into(),
        };
        Ok((value, lines))
    }

    /// The last of two equal keys wins. In kubectl, but not in the library, a merge also replaces
    /// the keys before it.
    fn fields(
        &mut self,
        entries: Vec<Entry>,
        is_root: bool,
        lines: &mut Lines,
    ) -> Result<Map<String, Value>> {
        let (mut fields, mut seen) = (Map::new(), HashSet::new());
        for (key, node) in entries {
            let line = self.line(key.defined);
            let (value, mut part) = self.convert(node, &key.value)?;
            let key = key.value;
            if key == "<<" {
                let maps = match value {
                    Value::Array(maps) => maps,
                    map => vec![map],
                };
                for (index, map) in maps.into_iter().enumerate().rev() {
                    let Value::Object(map) = map else {
                        bail!("line {line}: the value of << must be a map or a list of maps");
                    };
                    fields.extend(map);
                    lines.parts.extend(part.take(&index.to_string()).parts);
                }
                lines.parts.extend(part.parts);
                continue;
            }
            if !seen.insert(key.clone()) {
                let hint = if is_root {
                    "; separate objects with ---"
                } else {
                    ""
                };
                self.warnings.push(format!(
                    "line {line}: the key {} is repeated, and only its last value counts{hint}",
                    quote(&key)
                ));
            }
            part.line = Some(line);
            lines.parts.insert(key.clone(), part);
            fields.insert(key, value);
        }
        Ok(fields)
    }

    fn line(&self, place: Location) -> usize {
        self.skipped + usize::try_from(place.line()).unwrap_or_default()
    }
}

fn bytes(place: Location) -> std::ops::Range<usize> {
    let [start, length] = [place.span().byte_offset(), place.span().byte_len()]
        .map(|it| it.and_then(|it| it.try_into().ok()).unwrap_or(0));
    start..start + length
}

/// A value that has the places of its parts, and each of its repeated keys.
enum Located {
    Scalar(Value),
    Infinite,
    List(Vec<Spanned<Located>>),
    Map(Vec<Entry>),
}

type Entry = (Spanned<String>, Spanned<Located>);

impl<'de> Deserialize<'de> for Located {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Self::Scalar(Value::Null))
    }
}

macro_rules! visit_scalars {
    ($($method:ident: $type:ty),*) => {
        $(fn $method<E>(self, value: $type) -> Result<Self, E> {
            Ok(Self::Scalar(value.into()))
        })*
    };
}

impl<'de> Visitor<'de> for Located {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        formatter.write_str("a value")
    }

    visit_scalars!(visit_bool: bool, visit_i64: i64, visit_u64: u64, visit_str: &str);

    fn visit_f64<E>(self, value: f64) -> Result<Self, E> {
        Ok(Number::from_f64(value).map_or(Self::Infinite, |it| Self::Scalar(it.into())))
    }

    fn visit_unit<E>(self) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self, A::Error> {
        let items = std::iter::from_fn(|| items.next_element().transpose());
        items.collect::<Result<_, _>>().map(Self::List)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Self, A::Error> {
        let entries = std::iter::from_fn(|| entries.next_entry().transpose());
        entries.collect::<Result<_, _>>().map(Self::Map)
    }
}
