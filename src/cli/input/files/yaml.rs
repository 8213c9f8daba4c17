//! Turns YAML into JSON values as kubectl does: the scalars are those of YAML 1.1, and the last of
//! two equal keys wins.

use std::{
    cell::Cell,
    collections::{HashMap, HashSet},
};

use anyhow::{Context, Result, anyhow, bail, ensure};
use serde_json::{Map, Value};
use serde_saphyr::granit_parser::{Event, Parser, ScalarStyle};

use super::{
    budget::{BudgetError, COLLECTION, LINE, MemoryBudget, SCALAR},
    invisible,
    lines::{Lines, Parts},
    unrendered,
};
use crate::base::text::quote;

/// The most bytes that anchors and aliases may add to a text.
const MAX_REPEATED: usize = 256 << 20;
/// The bytes that a value counts for, without its text.
const VALUE_SIZE: usize = 128;
/// The most levels of a document, because each level needs a part of the stack.
const MAX_DEPTH: usize = 64;
/// The levels of a document, and of the items of a List.
const OBJECT_DEPTHS: [usize; 2] = [1, 3];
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

/// A value with the memory and the levels that a copy needs.
#[derive(Clone, Default)]
struct Node {
    value: Value,
    lines: Lines,
    size: usize,
    /// The bytes that count for the [`MemoryBudget`].
    weight: usize,
    levels: usize,
}

struct Reader<'a> {
    /// Each event with its line and its position in the text.
    events: Box<dyn Iterator<Item = Result<(Event<'a>, usize, usize)>> + 'a>,
    /// The position of the last event.
    position: usize,
    /// The position at which the last object has ended.
    object_end: usize,
    keeps_lines: bool,
    anchors: HashMap<usize, Node>,
    /// The bytes that anchors and aliases have added to the whole file.
    repeated: &'a mut usize,
    budget: &'a mut MemoryBudget,
    warnings: Vec<String>,
}

/// Parses the documents of a text that follows `skipped` lines. An error names the line, but does
/// not quote it.
pub(super) fn parse(
    text: &str,
    skipped: usize,
    keeps_lines: bool,
    budget: &mut MemoryBudget,
) -> Result<Vec<ParsedDocument>> {
    let mut documents = Vec::new();
    let mut repeated = 0;
    for (skipped, text) in split(text, skipped)? {
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        let reached = Cell::new(0);
        let reach = |line: usize| {
            reached.set(reached.get().max(skipped + line));
            skipped + line
        };
        let events = Parser::new_from_str(text).map(move |event| match event {
            Ok((event, span)) => Ok((event, reach(span.start.line()), span.start.index())),
            Err(error) => Err(anyhow!(
                "line {}: {}",
                reach(error.marker().line()),
                error.info()
            )),
        });
        let slip = invisible::describe_first(text, skipped);
        let reader = Reader {
            events: Box::new(events),
            position: 0,
            object_end: 0,
            keeps_lines,
            anchors: HashMap::new(),
            repeated: &mut repeated,
            budget,
            warnings: slip.iter().cloned().collect(),
        };
        // The parser can fail at a later line, and its message does not show these causes.
        let document = reader.document().map_err(|error| {
            match slip.or_else(|| unrendered::describe_first(text, skipped, reached.get())) {
                Some(cause) if !error.is::<BudgetError>() => anyhow!("{error}; {cause}"),
                _ => error,
            }
        });
        documents.extend(document?);
    }
    Ok(documents)
}

/// Returns the texts between the lines `---`, each with the number of lines before it. kubectl
/// parses each of them alone.
fn split(text: &str, skipped: usize) -> Result<Vec<(usize, &str)>> {
    let mut parts = Vec::new();
    let mut before = skipped;
    let mut start = 0;
    let mut end = 0;
    let is_forbidden = |c: char| c.is_control() && !matches!(c, '\t' | '\n' | '\r' | '\u{85}');
    for (number, line) in (skipped + 1..).zip(text.split_inclusive('\n')) {
        ensure!(
            !line.contains(is_forbidden),
            "line {number}: control characters are not allowed; save the file as UTF-8 text"
        );
        if let Some(rest) = line.strip_prefix("---").map(str::trim) {
            ensure!(
                rest.is_empty() || rest.starts_with('#'),
                "line {number}: only a comment can follow --- on the same line"
            );
            if start < end {
                parts.push((before, &text[start..end]));
                (before, start) = (number, end + line.len());
            }
        }
        end += line.len();
    }
    parts.push((before, &text[start..]));
    Ok(parts)
}

impl Reader<'_> {
    /// Returns the first document, unless it is empty.
    fn document(mut self) -> Result<Option<ParsedDocument>> {
        let mut first = None;
        while let Some(event) = self.events.next() {
            let (Event::DocumentStart(..), line, _) = event? else {
                continue;
            };
            if first.is_some() {
                self.warn(format!(
                    "line {line}: kubectl ignores this document; separate objects with --- on a \
                     line that ends with LF or CRLF"
                ));
                break;
            }
            first = Some(self.node(0)?.unwrap_or_default().0);
        }
        let first = first.filter(|node| !node.value.is_null());
        let is_list = |it: &Value| {
            it["items"].is_array() && it["kind"].as_str().is_some_and(|it| it.ends_with("List"))
        };
        if let Some(object) = first.as_ref().filter(|node| !is_list(&node.value)) {
            self.budget.check_object(object.weight)?;
        }
        Ok(first.map(|node| ParsedDocument {
            value: node.value,
            lines: node.lines,
            warnings: self.warnings,
        }))
    }

    /// Returns the next value and its line. `None` at the end of a collection.
    fn node(&mut self, depth: usize) -> Result<Option<(Node, usize)>> {
        loop {
            let (event, line, position) =
                self.events.next().context("the text ends too early")??;
            self.position = self.position.max(position);
            let (mut node, anchor) = match event {
                Event::Scalar(text, style, anchor, tag) => {
                    let is_typed = tag.map_or(style == ScalarStyle::Plain, |tag| {
                        matches!(tag.core_suffix(), Some("int" | "float" | "bool" | "null"))
                    });
                    let value = if is_typed {
                        self.scalar(&text, line)?
                    } else {
                        Value::from(&*text)
                    };
                    let size = VALUE_SIZE + text.len();
                    self.budget.spend(SCALAR)?;
                    let is_kept = self.keeps_lines && (value.is_number() || value.is_boolean());
                    let lines = Lines::of_scalar(is_kept.then(|| Box::from(&*text)));
                    (
                        Node {
                            value,
                            lines,
                            size,
                            weight: SCALAR,
                            ..Node::default()
                        },
                        anchor,
                    )
                }
                Event::SequenceStart(_, anchor, _) => {
                    check_depth(depth + 1, line)?;
                    self.budget.spend(COLLECTION)?;
                    (self.sequence(depth + 1)?, anchor)
                }
                Event::MappingStart(_, anchor, _) => {
                    check_depth(depth + 1, line)?;
                    self.budget.spend(COLLECTION)?;
                    (self.mapping(depth + 1)?, anchor)
                }
                Event::Alias(anchor) => {
                    let node = self
                        .anchors
                        .get(&anchor)
                        .cloned()
                        .with_context(|| format!("line {line}: an anchor contains itself"))?;
                    check_depth(depth + node.levels, line)?;
                    self.repeat(&node, line)?;
                    (node, 0)
                }
                Event::SequenceEnd | Event::MappingEnd | Event::DocumentEnd => return Ok(None),
                _ => continue,
            };
            node.lines.line = Some(line);
            if anchor != 0 {
                self.repeat(&node, line)?;
                self.anchors.insert(anchor, node.clone());
            }
            return Ok(Some((node, line)));
        }
    }

    fn sequence(&mut self, depth: usize) -> Result<Node> {
        let mut node = Node::collection();
        let mut items = Vec::new();
        let mut parts = Parts::new();
        while let Some((item, _)) = self.node(depth)? {
            let (item, lines) = node.count(item);
            if self.keeps_lines {
                self.spend_on_line(&mut node)?;
                parts.push((items.len().to_string().into(), lines));
            }
            items.push(item);
        }
        node.value = items.into();
        node.lines = Lines::of_parts(parts);
        Ok(node)
    }

    fn mapping(&mut self, depth: usize) -> Result<Node> {
        let mut node = Node::collection();
        let mut fields = Map::new();
        let mut parts = Parts::new();
        let mut seen = HashSet::new();
        while let Some((key, line)) = self.node(depth)? {
            let key = match node.count(key).0 {
                Value::String(key) => key,
                key @ (Value::Bool(_) | Value::Number(_)) => key.to_string(),
                _ => bail!("line {line}: a key must be a string"),
            };
            let warned = self.warnings.len();
            let (value, mut lines) = node.count(self.node(depth)?.unwrap_or_default().0);
            // File modes are octal on purpose, so drop the warning about the leading zero.
            if value.is_number() && matches!(key.as_str(), "mode" | "defaultMode") {
                self.warnings.truncate(warned);
            }
            if key == "<<" {
                // The first map wins, and a merge also replaces the keys before it.
                for (map, lines) in merged_maps(value, lines).into_iter().rev() {
                    let Value::Object(map) = map else {
                        bail!("line {line}: the value of << must be a map or a list of maps");
                    };
                    fields.extend(map);
                    parts.extend(lines.into_parts());
                }
                continue;
            }
            if !seen.insert(key.clone()) {
                let hint = if depth == 1 {
                    "; separate objects with ---"
                } else {
                    ""
                };
                let key = quote(&key);
                self.warn(format!(
                    "line {line}: the key {key} is repeated, and only its last value counts{hint}"
                ));
            }
            if self.keeps_lines {
                lines.line = Some(line);
                self.spend_on_line(&mut node)?;
                parts.push((key.as_str().into(), lines));
            }
            fields.insert(key, value);
        }
        if OBJECT_DEPTHS.contains(&depth) && fields.contains_key("metadata") {
            self.budget.end_object(self.position - self.object_end);
            self.object_end = self.position;
        }
        node.value = fields.into();
        node.lines = Lines::of_parts(parts);
        Ok(node)
    }

    fn spend_on_line(&mut self, parent: &mut Node) -> Result<()> {
        parent.weight += LINE;
        Ok(self.budget.spend(LINE)?)
    }

    fn scalar(&mut self, text: &str, line: usize) -> Result<Value> {
        Ok(match text {
            "" | "~" | "null" | "Null" | "NULL" => Value::Null,
            "y" | "Y" | "yes" | "Yes" | "YES" | "true" | "True" | "TRUE" | "on" | "On" | "ON" => {
                true.into()
            }
            "n" | "N" | "no" | "No" | "NO" | "false" | "False" | "FALSE" | "off" | "Off"
            | "OFF" => false.into(),
            _ => {
                ensure!(
                    !matches!(
                        text.strip_prefix(['+', '-']).unwrap_or(text),
                        ".inf" | ".Inf" | ".INF" | ".nan" | ".NaN" | ".NAN"
                    ),
                    "line {line}: a number must be finite; for a text, add quotes"
                );
                let Some(number) = number(text) else {
                    return Ok(text.into());
                };
                if number.is_i64() && text.parse().is_ok_and(|decimal: i64| number != decimal) {
                    self.warn(format!(
                        "line {line}: {text} is an octal number and means {number}; \
                        remove the leading zero, or add quotes for a text"
                    ));
                }
                number
            }
        })
    }

    fn warn(&mut self, warning: String) {
        if self.warnings.len() < MAX_WARNINGS {
            self.warnings.push(warning);
        }
    }

    fn repeat(&mut self, node: &Node, line: usize) -> Result<()> {
        *self.repeated += node.size;
        ensure!(
            *self.repeated <= MAX_REPEATED,
            "line {line}: aliases add more than {} MiB, which is the limit",
            MAX_REPEATED >> 20
        );
        Ok(self.budget.spend(node.weight)?)
    }
}

impl Node {
    fn collection() -> Self {
        Self {
            size: VALUE_SIZE,
            weight: COLLECTION,
            levels: 1,
            ..Self::default()
        }
    }

    /// Adds the size of a child, and returns its value and its lines.
    fn count(&mut self, child: Self) -> (Value, Lines) {
        self.size += child.size;
        self.weight += child.weight;
        self.levels = self.levels.max(child.levels + 1);
        (child.value, child.lines)
    }
}

/// Returns the maps in the value of the key `<<`.
fn merged_maps(value: Value, mut lines: Lines) -> Vec<(Value, Lines)> {
    match value {
        Value::Array(maps) => {
            let maps = maps.into_iter().enumerate();
            maps.map(|(index, map)| (map, lines.take(&index.to_string())))
                .collect()
        }
        map => vec![(map, lines)],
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
    text.parse()
        .ok()
        .filter(|it: &f64| it.is_finite())
        .map(as_sent)
}

/// Returns a number as kubectl sends it: a whole number has no fraction.
pub(super) fn as_sent(number: f64) -> Value {
    let whole = number.to_string().parse::<i64>();
    whole.map_or_else(|_| number.into(), Value::from)
}
