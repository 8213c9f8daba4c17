//! Names a template, such as one of a Helm chart, that a user has passed instead of its output.
//! YAML reads its braces as maps, so the error of the parser does not show the cause.

/// Describes the first action of a template in a text that follows `skipped` lines.
pub(super) fn describe_first(text: &str, skipped: usize) -> Option<String> {
    let number = skipped + 1 + text.lines().position(has_action)?;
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
