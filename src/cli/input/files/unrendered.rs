//! Names a template, such as one of a Helm chart, that a user has passed instead of its output.
//! YAML reads its braces as maps, so the error of the parser does not show the cause.

/// Describes the first action of a template in a text. The parser has failed in the line
/// `reached`, so a later action is not the cause.
pub(super) fn describe_first(text: &str, reached: usize) -> Option<String> {
    let mut block = None;
    let (number, _) = (1..=reached).zip(text.lines()).find(|(_, line)| {
        // A block scalar is a text, even if its lines look like YAML.
        if block.is_some_and(|parent| line.trim().is_empty() || indentation(line) > parent) {
            return false;
        }
        block = block_parent(line);
        has_action(line)
    })?;
    Some(format!(
        "line {number} looks like a part of a template; pass the rendered objects, for example \
         the output of helm template"
    ))
}

/// Returns true if a key or a value begins with an action. Comments and texts can have braces on
/// purpose, for example in the alerts of Prometheus.
fn has_action(line: &str) -> bool {
    let start = ["{{", "{%"].iter().filter_map(|it| line.find(it)).min();
    let Some((before, _)) = start.map(|start| line.split_at(start)) else {
        return false;
    };
    let before = before.trim();
    !before.contains(['#', '"', '\''])
        && (before.is_empty() || before == "-" || before.ends_with([':', '[', ',']))
}

/// Returns the column of the key or the dash whose block scalar begins in this line.
fn block_parent(line: &str) -> Option<usize> {
    let words = line.split_whitespace();
    let last = words.take_while(|it| !it.starts_with('#')).last()?;
    let indicators = last.strip_prefix(['|', '>'])?;
    let is_header = indicators
        .chars()
        .all(|it| matches!(it, '+' | '-' | '1'..='9'));
    let content = line.trim_start_matches([' ', '-']);
    let column = line.len() - content.len();
    is_header.then(|| {
        if content.starts_with(last) {
            line[..column].rfind('-').unwrap_or_default()
        } else {
            column
        }
    })
}

fn indentation(line: &str) -> usize {
    line.len() - line.trim_start_matches(' ').len()
}
