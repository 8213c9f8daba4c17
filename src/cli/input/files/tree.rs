//! Builds documents from the keys and values that a parser reports. Records their lines and the
//! probable mistakes, and counts their size, so that a dense file ends before it fills the memory.

use std::{collections::BTreeSet, mem};

use anyhow::{Result, bail, ensure};
use serde_json::{Value, map::Entry};

use super::{
    invisible,
    lines::{Excerpt, Lines},
};
use crate::base::text::quote;

/// The most values of one object, which the commands copy for its check.
const MAX_OBJECT_VALUES: usize = 200_000;
/// The most warnings about one document.
const MAX_WARNINGS: usize = 20;

/// A file or one of its objects has too many values.
#[derive(Debug, thiserror::Error)]
pub(super) enum TooLarge {
    #[error("the file has more than {0} keys and values, which is the limit")]
    File(usize),
    #[error("line {0}: an object has more than {MAX_OBJECT_VALUES} values, which is the limit")]
    Object(usize),
}

/// A document of a file.
#[derive(Debug)]
pub(super) struct ParsedDocument {
    pub(super) value: Value,
    pub(super) lines: Lines,
    /// The probable mistakes that kubectl accepts.
    pub(super) warnings: Vec<String>,
}

/// A key or a value.
#[derive(Clone, Debug, Default)]
pub(super) struct Node {
    value: Value,
    /// The line in which the node begins.
    pub(super) line: usize,
    lines: Lines,
    /// The number of values in the node, without the node itself.
    inner: usize,
    /// True for the key `<<` of YAML.
    pub(super) is_merge_key: bool,
}

impl Node {
    pub(super) fn new(value: Value, line: usize) -> Self {
        Self {
            value,
            line,
            ..Self::default()
        }
    }

    pub(super) fn size(&self) -> NodeSize {
        NodeSize::of(&self.value)
    }
}

/// The size of a value with all its parts.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct NodeSize {
    keys: usize,
    values: usize,
    /// The bytes of the keys and the texts.
    pub(super) bytes: usize,
    /// The levels of maps and lists.
    pub(super) levels: usize,
}

impl NodeSize {
    fn of(value: &Value) -> Self {
        let fields = value.as_object().into_iter().flatten();
        let items = value.as_array().into_iter().flatten();
        let mut size = Self {
            keys: fields.clone().count(),
            values: 1,
            bytes: value.as_str().map_or(0, str::len),
            levels: usize::from(value.is_object() || value.is_array()),
        };
        size.bytes += fields.clone().map(|(key, _)| key.len()).sum::<usize>();
        for part in fields.map(|(_, value)| value).chain(items).map(Self::of) {
            size.keys += part.keys;
            size.values += part.values;
            size.bytes += part.bytes;
            size.levels = size.levels.max(part.levels + 1);
        }
        size
    }

    /// Returns the number of keys and values.
    pub(super) fn nodes(self) -> usize {
        self.keys + self.values
    }
}

/// The key whose value comes next.
struct Key {
    name: String,
    line: usize,
    is_merge: bool,
}

/// A map or a list that has not ended yet.
struct OpenNode {
    node: Node,
    key: Option<Key>,
    /// The keys that only a merge has added, so that the user can override them.
    merged: BTreeSet<String>,
    /// True for a List and for its items, which may be larger than an object. The kind can follow
    /// the items, so each object counts as a List until it ends.
    may_be_list: bool,
}

/// Builds the documents of one file, one after the other.
pub(super) struct TreeBuilder {
    has_lines: bool,
    max_nodes: usize,
    /// The keys and values of all documents so far.
    nodes: usize,
    open: Vec<OpenNode>,
    root: Node,
    warnings: Vec<String>,
}

impl TreeBuilder {
    /// Returns a builder for at most `max_nodes` keys and values.
    pub(super) fn new(max_nodes: usize, has_lines: bool) -> Self {
        Self {
            has_lines,
            max_nodes,
            nodes: 0,
            open: Vec::new(),
            root: Node::default(),
            warnings: Vec::new(),
        }
    }

    pub(super) fn has_lines(&self) -> bool {
        self.has_lines
    }

    /// Returns the number of maps and lists that have not ended.
    pub(super) fn depth(&self) -> usize {
        self.open.len()
    }

    /// Returns a scalar that was written as this text. Drops the fraction of a whole number, as
    /// kubectl does.
    pub(super) fn scalar(&mut self, mut value: Value, text: &str, line: usize) -> Node {
        if value.is_f64()
            && let Some(Ok(whole)) = value.as_f64().map(|it| it.to_string().parse::<i64>())
        {
            value = whole.into();
        } else if value.is_i64()
            && text.parse().is_ok_and(|it: i64| value != it)
            // File modes are octal on purpose.
            && !matches!(self.key(), Some("mode" | "defaultMode"))
        {
            self.warn(format!(
                "line {line}: {text} is an octal number and means {value}; \
                remove the leading zero, or add quotes for a text"
            ));
        }
        let is_unquoted = self.has_lines && (value.is_number() || value.is_boolean());
        let mut node = Node::new(value, line);
        node.lines.unquoted = is_unquoted.then(|| text.into());
        node
    }

    /// Begins a map or a list, which gets the next nodes.
    pub(super) fn open(&mut self, empty: Value, line: usize) {
        let may_be_list = match self.open.last() {
            Some(parent) if !parent.may_be_list => false,
            Some(parent) if parent.node.value.is_object() => {
                empty.is_array() && self.key() == Some("items")
            }
            _ => empty.is_object(),
        };
        self.open.push(OpenNode {
            node: Node::new(empty, line),
            key: None,
            merged: BTreeSet::new(),
            may_be_list,
        });
    }

    /// Ends the innermost map or list, and returns it.
    pub(super) fn close(&mut self) -> Result<Node> {
        let node = self.open.pop().map_or_default(|it| it.node);
        if node.inner >= MAX_OBJECT_VALUES && node.value.is_object() {
            let is_list = item_kind(&node.value).is_some();
            ensure!(is_list, TooLarge::Object(node.line));
        }
        Ok(node)
    }

    /// Adds the next key, the next value or the root of the document.
    pub(super) fn add(&mut self, mut node: Node) -> Result<()> {
        self.count(1)?;
        let is_root = self.open.len() == 1;
        let Some(parent) = self.open.last_mut() else {
            self.root = node;
            return Ok(());
        };
        let mut repeated = None;
        if let Value::Array(items) = &mut parent.node.value {
            if self.has_lines {
                node.lines.line = Some(node.line);
                let index = items.len().to_string();
                parent.node.lines.parts.insert(index, node.lines);
            }
            parent.node.inner += 1 + node.inner;
            items.push(node.value);
        } else {
            match parent.key.take() {
                None => parent.key = Some(Key::new(node)?),
                Some(key) if key.is_merge => parent.merge(node, key.line)?,
                Some(key) => repeated = parent.set(key, node, self.has_lines),
            }
        }
        let fits = parent.may_be_list || parent.node.inner < MAX_OBJECT_VALUES;
        ensure!(fits, TooLarge::Object(parent.node.line));
        if let Some(warning) = repeated {
            let hint = is_root.then_some("; separate objects with ---");
            self.warn(warning + hint.unwrap_or_default());
        }
        Ok(())
    }

    /// Counts keys and values toward the limit of the file.
    pub(super) fn count(&mut self, nodes: usize) -> Result<()> {
        self.nodes += nodes;
        ensure!(self.nodes <= self.max_nodes, TooLarge::File(self.max_nodes));
        Ok(())
    }

    /// Ends the document that has this text. The value of an empty document is null.
    pub(super) fn finish(&mut self, excerpt: Excerpt<'_>) -> ParsedDocument {
        let mut root = mem::take(&mut self.root);
        root.lines.line = self.has_lines.then_some(root.line);
        let slip = invisible::describe_first(excerpt.text, excerpt.skipped);
        let warnings = slip.into_iter().chain(mem::take(&mut self.warnings));
        ParsedDocument {
            value: root.value,
            lines: root.lines,
            warnings: warnings.take(MAX_WARNINGS).collect(),
        }
    }

    fn key(&self) -> Option<&str> {
        Some(&self.open.last()?.key.as_ref()?.name)
    }

    fn warn(&mut self, warning: String) {
        if self.warnings.len() < MAX_WARNINGS {
            self.warnings.push(warning);
        }
    }
}

impl Key {
    /// Converts a number or a boolean to a text, as kubectl does: the key `yes` becomes `true`.
    fn new(node: Node) -> Result<Self> {
        let line = node.line;
        let name = match node.value {
            Value::String(name) => name,
            value @ (Value::Bool(_) | Value::Number(_)) => value.to_string(),
            _ => bail!("line {line}: a key must be a text, a number or a boolean"),
        };
        Ok(Self {
            name,
            line,
            is_merge: node.is_merge_key,
        })
    }
}

impl OpenNode {
    /// Sets a field. Returns a warning if the key is repeated.
    fn set(&mut self, key: Key, mut node: Node, has_lines: bool) -> Option<String> {
        let Key { name, line, .. } = key;
        if has_lines {
            node.lines.line = Some(line);
            self.node.lines.parts.insert(name.clone(), node.lines);
        }
        let is_merged = self.merged.remove(&name);
        let name = self.insert(name, node.value, 1 + node.inner)?;
        (!is_merged).then(|| {
            let key = quote(&name);
            format!("line {line}: the key {key} is repeated, and only its last value counts")
        })
    }

    /// Adds the fields of a map, or of a list of maps in which the first one wins. In kubectl, a
    /// merge also replaces the keys before it.
    fn merge(&mut self, mut node: Node, line: usize) -> Result<()> {
        let maps = match node.value {
            Value::Array(maps) => {
                let lines = (0..).map(|index: usize| node.lines.take(&index.to_string()));
                maps.into_iter().zip(lines).collect()
            }
            map => vec![(map, node.lines)],
        };
        for (map, lines) in maps.into_iter().rev() {
            let Value::Object(fields) = map else {
                bail!("line {line}: the value of << must be a map or a list of maps");
            };
            self.node.lines.parts.extend(lines.parts);
            for (name, value) in fields {
                let values = NodeSize::of(&value).values;
                if self.insert(name.clone(), value, values).is_none() {
                    self.merged.insert(name);
                }
            }
        }
        Ok(())
    }

    /// Inserts a field with this number of values. Returns its key if it replaces another field.
    fn insert(&mut self, name: String, value: Value, values: usize) -> Option<String> {
        self.node.inner += values;
        match self.node.value.as_object_mut()?.entry(name) {
            Entry::Vacant(entry) => {
                entry.insert(value);
                None
            }
            Entry::Occupied(mut entry) => {
                self.node.inner -= NodeSize::of(&entry.insert(value)).values;
                Some(entry.key().clone())
            }
        }
    }
}

/// Returns the kind of the items if an object is a List. The kind is empty for the kind `List`.
pub(super) fn item_kind(object: &Value) -> Option<&str> {
    object.get("items")?;
    object["kind"].as_str()?.strip_suffix("List")
}
