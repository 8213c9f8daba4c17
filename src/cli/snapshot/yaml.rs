//! Turns YAML into JSON values as kubectl does: the scalars are those of YAML 1.1, and the last of two equal keys wins.

use std::collections::{HashMap, HashSet};

use anyhow::{Context, Result, anyhow, bail, ensure};
use serde_json::{Map, Value};
use serde_saphyr::granit_parser::{Event, Parser, ScalarStyle};

/// The most bytes that anchors and aliases may add to a text.
const MAX_REPEATED: usize = 256 << 20;
/// The bytes that a value counts for, without its text.
const VALUE_SIZE: usize = 128;
/// The most levels of a document, because each level needs a part of the stack.
const MAX_DEPTH: usize = 64;
/// The most warnings about one document.
const MAX_WARNINGS: usize = 20;

/// A document, and the probable mistakes in it that kubectl accepts.
pub(super) type YamlDocument = (Value, Vec<String>);

/// A value with the memory and the levels that a copy needs.
#[derive(Clone, Default)]
struct Node {
    value: Value,
    size: usize,
    levels: usize,
}

struct Reader<'a> {
    events: Box<dyn Iterator<Item = Result<(Event<'a>, usize)>> + 'a>,
    anchors: HashMap<usize, Node>,
    repeated: usize,
    warnings: Vec<String>,
}

/// Parses all documents. An error names the line, but does not quote it.
pub(super) fn parse(text: &str) -> Result<Vec<YamlDocument>> {
    let events = Parser::new_from_str(text).map(|event| match event {
        Ok((event, span)) => Ok((event, span.start.line())),
        Err(error) => Err(anyhow!("line {}: {}", error.marker().line(), error.info())),
    });
    let mut reader = Reader {
        events: Box::new(events),
        anchors: HashMap::new(),
        repeated: 0,
        warnings: Vec::new(),
    };
    let mut documents = Vec::new();
    while let Some(event) = reader.events.next() {
        if matches!(event?.0, Event::DocumentStart(..)) {
            let value = reader.node(0)?.unwrap_or_default().0.value;
            if !value.is_null() {
                documents.push((value, std::mem::take(&mut reader.warnings)));
            }
        }
    }
    Ok(documents)
}

impl Reader<'_> {
    /// Returns the next value and its line. `None` at the end of a collection.
    fn node(&mut self, depth: usize) -> Result<Option<(Node, usize)>> {
        loop {
            let (event, line) = self.events.next().context("the text ends too early")??;
            check_depth(depth, line)?;
            let (node, anchor) = match event {
                Event::Scalar(text, style, anchor, tag) => {
                    let is_typed = tag.map_or(style == ScalarStyle::Plain, |tag| {
                        matches!(tag.core_suffix(), Some("int" | "float" | "bool" | "null"))
                    });
                    let value = if is_typed {
                        self.scalar(&text, line)
                    } else {
                        Value::from(&*text)
                    };
                    let size = VALUE_SIZE + text.len();
                    (
                        Node {
                            value,
                            size,
                            levels: 0,
                        },
                        anchor,
                    )
                }
                Event::SequenceStart(_, anchor, _) => (self.sequence(depth + 1)?, anchor),
                Event::MappingStart(_, anchor, _) => (self.mapping(depth + 1)?, anchor),
                Event::Alias(anchor) => {
                    let node = self.anchors.get(&anchor).cloned();
                    let node =
                        node.with_context(|| format!("line {line}: an anchor contains itself"))?;
                    check_depth(depth + node.levels, line)?;
                    self.repeat(node.size, line)?;
                    (node, 0)
                }
                Event::SequenceEnd | Event::MappingEnd | Event::DocumentEnd => return Ok(None),
                _ => continue,
            };
            if anchor != 0 {
                self.repeat(node.size, line)?;
                self.anchors.insert(anchor, node.clone());
            }
            return Ok(Some((node, line)));
        }
    }

    fn sequence(&mut self, depth: usize) -> Result<Node> {
        let (mut node, mut items) = (Node::collection(), Vec::new());
        while let Some((item, _)) = self.node(depth)? {
            items.push(node.count(item));
        }
        node.value = items.into();
        Ok(node)
    }

    fn mapping(&mut self, depth: usize) -> Result<Node> {
        let (mut node, mut fields, mut seen) = (Node::collection(), Map::new(), HashSet::new());
        while let Some((key, line)) = self.node(depth)? {
            let key = match node.count(key) {
                Value::String(key) => key,
                key @ (Value::Bool(_) | Value::Number(_)) => key.to_string(),
                _ => bail!("line {line}: a key must be a string"),
            };
            let value = node.count(self.node(depth)?.unwrap_or_default().0);
            if key == "<<" {
                let maps = match value {
                    Value::Array(maps) => maps,
                    map => vec![map],
                };
                // The first map wins, and a merge also replaces the keys before it.
                for map in maps.into_iter().rev() {
                    let Value::Object(map) = map else {
                        bail!("line {line}: the value of << must be a map or a list of maps");
                    };
                    fields.extend(map);
                }
                continue;
            }
            if !seen.insert(key.clone()) {
                let hint = if depth == 1 {
                    "; separate objects with ---"
                } else {
                    ""
                };
                let key = crate::base::text::quote(&key);
                self.warn(format!(
                    "line {line}: the key {key} is repeated, and only its last value counts{hint}"
                ));
            }
            fields.insert(key, value);
        }
        node.value = fields.into();
        Ok(node)
    }

    fn scalar(&mut self, text: &str, line: usize) -> Value {
        match text {
            "" | "~" | "null" | "Null" | "NULL" => Value::Null,
            "y" | "Y" | "yes" | "Yes" | "YES" | "true" | "True" | "TRUE" | "on" | "On" | "ON" => {
                true.into()
            }
            "n" | "N" | "no" | "No" | "NO" | "false" | "False" | "FALSE" | "off" | "Off"
            | "OFF" => false.into(),
            _ => {
                let Some(number) = number(text) else {
                    return text.into();
                };
                if text.parse().is_ok_and(|decimal: i64| number != decimal) {
                    self.warn(format!("line {line}: {text} is an octal number and means {number}; remove the leading zero"));
                }
                number
            }
        }
    }

    fn warn(&mut self, warning: String) {
        if self.warnings.len() < MAX_WARNINGS {
            self.warnings.push(warning);
        }
    }

    fn repeat(&mut self, size: usize, line: usize) -> Result<()> {
        self.repeated += size;
        ensure!(
            self.repeated <= MAX_REPEATED,
            "line {line}: aliases add more than {} MiB, which is the limit",
            MAX_REPEATED >> 20
        );
        Ok(())
    }
}

impl Node {
    fn collection() -> Self {
        Self {
            value: Value::Null,
            size: VALUE_SIZE,
            levels: 1,
        }
    }

    /// Adds the size of a child, and returns its value.
    fn count(&mut self, child: Self) -> Value {
        self.size += child.size;
        self.levels = self.levels.max(child.levels + 1);
        child.value
    }
}

fn check_depth(depth: usize, line: usize) -> Result<()> {
    ensure!(
        depth <= MAX_DEPTH,
        "line {line}: the document has more than {MAX_DEPTH} levels, which is the limit"
    );
    Ok(())
}

/// Returns the number that a plain scalar stands for.
fn number(text: &str) -> Option<Value> {
    if !text.starts_with(|c: char| c.is_ascii_digit() || "+-.".contains(c)) {
        return None;
    }
    let text = text.replace('_', "").to_ascii_lowercase();
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(&text);
    let (radix, digits) = [(16, "0x"), (8, "0o"), (2, "0b"), (8, "0")]
        .into_iter()
        .find_map(|(radix, prefix)| Some((radix, unsigned.strip_prefix(prefix)?)))
        .unwrap_or((10, unsigned));
    if !digits.starts_with(['+', '-'])
        && let Ok(number) = i64::from_str_radix(digits, radix)
    {
        return Some(
            if text.starts_with('-') {
                -number
            } else {
                number
            }
            .into(),
        );
    }
    let number = text.parse().ok().filter(|it: &f64| it.is_finite())?;
    // kubectl sends a whole number without a fraction.
    Some(
        number
            .to_string()
            .parse::<i64>()
            .map_or_else(|_| number.into(), Value::from),
    )
}
