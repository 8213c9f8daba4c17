//! Splits a YAML file into documents, and parses them, as kubectl does.

use std::collections::HashMap;

use anyhow::{Context, Result, anyhow, ensure};
use libyaml_safer::{EventData, ScalarStyle};
use memchr::memmem;
use serde_json::{Map, Value};

use super::{
    events::YamlEvents,
    invisible,
    lines::Excerpt,
    scalar,
    tree::{Node, NodeSize, ParsedDocument, TooLarge, TreeBuilder},
    unrendered,
};

const SEPARATOR: &str = "---";
/// The most levels of a document, because each level needs a part of the stack.
const MAX_DEPTH: usize = 64;
/// The most bytes that aliases may add to the texts of a file.
const MAX_REPEATED: usize = 256 << 20;
/// The most keys and values that aliases may add to a document.
const MAX_REPEATED_VALUES: usize = 500_000;

/// Reads the documents of a file.
pub(super) struct YamlReader<'a> {
    file: Excerpt<'a>,
    rest: Excerpt<'a>,
    /// The copies that the anchors hold.
    anchored: Copies,
    /// The copies that the aliases add.
    repeated: Copies,
}

impl<'a> YamlReader<'a> {
    pub(super) fn new(file: Excerpt<'a>) -> Self {
        Self {
            file,
            rest: file,
            anchored: Copies::default(),
            repeated: Copies::default(),
        }
    }

    /// Returns the next document and its text, or `None` at the end of the file.
    pub(super) fn next(
        &mut self,
        tree: &mut TreeBuilder,
    ) -> Result<Option<(ParsedDocument, Excerpt<'a>)>> {
        if self.rest.text.is_empty() {
            return Ok(None);
        }
        let excerpt = self.split()?;
        let mut events = YamlEvents::new(excerpt);
        let ignored = self.parse(&mut events, tree);
        let ignored = ignored.map_err(|error| self.add_cause(error, events.line))?;
        let mut document = tree.finish(excerpt);
        document.warnings.extend(ignored.map(|line| {
            format!(
                "line {line}: kubectl ignores this document; separate objects with --- on a line \
                 that ends with LF or CRLF"
            )
        }));
        Ok(Some((document, excerpt)))
    }

    /// Takes the text up to the next separator line, and drops that line. kubectl leaves a
    /// separator to the parser if no line precedes it.
    fn split(&mut self) -> Result<Excerpt<'a>> {
        check_separator(self.rest)?;
        let text = self.rest.text;
        let end = memmem::find(text.as_bytes(), b"\n---").map_or(text.len(), |it| it + 1);
        let document = self.rest.take(end);
        check_separator(self.rest)?;
        let separator = self.rest.text.split_inclusive('\n').next();
        self.rest.take(separator.map_or(0, str::len));
        Ok(document)
    }

    /// Passes the first document to the builder. Returns the line of a second one.
    fn parse(&mut self, events: &mut YamlEvents, tree: &mut TreeBuilder) -> Result<Option<usize>> {
        let mut anchors: HashMap<String, (Node, NodeSize)> = HashMap::new();
        // The anchors of the maps and lists that have not ended.
        let mut open = Vec::new();
        (self.anchored.nodes, self.repeated.nodes) = (0, 0);
        loop {
            let event = events.next()?;
            let line = events.line;
            let is_map = matches!(event, EventData::MappingStart { .. });
            let (node, anchor) = match event {
                EventData::StreamStart { .. } | EventData::DocumentStart { .. } => continue,
                EventData::StreamEnd => return Ok(None),
                EventData::DocumentEnd { implicit } => return find_ignored(events, !implicit),
                EventData::MappingStart { anchor, .. }
                | EventData::SequenceStart { anchor, .. } => {
                    let empty = is_map.then(|| Map::new().into());
                    tree.open(empty.unwrap_or(Value::Array(Vec::new())), line);
                    check_depth(tree.depth(), line)?;
                    // An alias inside of the node must not find an earlier anchor of this name.
                    open.push(anchor.inspect(|it| drop(anchors.remove(it))));
                    continue;
                }
                EventData::MappingEnd | EventData::SequenceEnd => {
                    (tree.close()?, open.pop().flatten())
                }
                EventData::Scalar {
                    anchor,
                    tag,
                    value,
                    style,
                    ..
                } => {
                    let node = read_scalar(value, tag.as_deref(), style, line, tree)?;
                    (node, anchor)
                }
                EventData::Alias { anchor } => {
                    let (node, size) = anchors.get(&anchor).with_context(|| {
                        format!("line {line}: an alias must follow the value that has its anchor")
                    })?;
                    self.repeated.add(*size, line)?;
                    check_depth(tree.depth() + size.levels, line)?;
                    // The builder counts the node itself.
                    tree.count(size.nodes() - 1)?;
                    let mut node = node.clone();
                    node.line = line;
                    (node, None)
                }
            };
            if let Some(anchor) = anchor {
                let size = node.size();
                self.anchored.add(size, line)?;
                anchors.insert(anchor, (node.clone(), size));
            }
            tree.add(node)?;
        }
    }

    /// Adds the probable cause to an error in this line. The parser can fail at a later line, and
    /// its message does not show these causes.
    fn add_cause(&self, error: anyhow::Error, line: usize) -> anyhow::Error {
        let Excerpt { text, skipped } = self.file;
        if error.is::<TooLarge>() {
            return error;
        }
        let encoding = text
            .contains('\0')
            .then(|| "save the file as UTF-8 text".to_owned());
        let cause = encoding
            .or_else(|| invisible::describe_first(text, skipped))
            .or_else(|| unrendered::describe_first(text, line))
            .or_else(|| describe_tab(text, line));
        match cause {
            Some(cause) => anyhow!("{error}; {cause}"),
            None => error,
        }
    }
}

/// The size of copied nodes.
#[derive(Default)]
struct Copies {
    nodes: usize,
    bytes: usize,
}

impl Copies {
    fn add(&mut self, size: NodeSize, line: usize) -> Result<()> {
        self.nodes += size.nodes();
        self.bytes += size.bytes;
        ensure!(
            self.nodes <= MAX_REPEATED_VALUES && self.bytes <= MAX_REPEATED,
            "line {line}: aliases add more than {} MiB or {MAX_REPEATED_VALUES} values, which is \
             the limit",
            MAX_REPEATED >> 20
        );
        Ok(())
    }
}

/// Fails if a text begins with a separator that more than a comment follows.
fn check_separator(Excerpt { text, skipped }: Excerpt<'_>) -> Result<()> {
    let after = text.strip_prefix(SEPARATOR).unwrap_or_default();
    let after = after.lines().next().unwrap_or_default().trim_start();
    ensure!(
        after.is_empty() || after.starts_with('#'),
        "line {}: only a comment may follow {SEPARATOR}; end the line there with LF or CRLF",
        skipped + 1
    );
    Ok(())
}

fn check_depth(levels: usize, line: usize) -> Result<()> {
    ensure!(
        levels <= MAX_DEPTH,
        "line {line}: the document has more than {MAX_DEPTH} levels, which is the limit"
    );
    Ok(())
}

fn read_scalar(
    mut text: String,
    tag: Option<&str>,
    style: ScalarStyle,
    line: usize,
    tree: &mut TreeBuilder,
) -> Result<Node> {
    let is_plain = style == ScalarStyle::Plain;
    let resolved = scalar::resolve(&text, tag, is_plain);
    if let Some(value) = resolved.map_err(|error| anyhow!("line {line}: {error}"))? {
        return Ok(tree.scalar(value, &text, line));
    }
    let is_merge_key = scalar::is_merge_key(&text, tag, is_plain);
    // The parser doubles the capacity while it reads a text.
    text.shrink_to_fit();
    let mut node = Node::new(text.into(), line);
    node.is_merge_key = is_merge_key;
    Ok(node)
}

/// Returns the line of the content after the end of a document, where kubectl stops. Without the
/// marker `...`, invalid content is an error, because it is probably a part of the document.
fn find_ignored(events: &mut YamlEvents, has_marker: bool) -> Result<Option<usize>> {
    loop {
        match events.next() {
            Ok(EventData::StreamEnd) => return Ok(None),
            Ok(EventData::DocumentStart { .. } | EventData::DocumentEnd { .. }) => {}
            Ok(EventData::Scalar { value, .. }) if value.is_empty() => {}
            Err(error) if !has_marker => return Err(error),
            _ => return Ok(Some(events.line)),
        }
    }
}

/// Names a tab before the content of a line, because an editor shows it as spaces.
fn describe_tab(text: &str, line: usize) -> Option<String> {
    let characters = text.lines().nth(line.checked_sub(1)?)?.chars();
    let mut indentation = characters.take_while(|it| matches!(it, ' ' | '\t' | '-'));
    indentation
        .any(|it| it == '\t')
        .then(|| format!("line {line} has a tab; replace it with spaces"))
}
