//! Names the invisible characters that come with a text from a web page. YAML reads them as
//! letters, so they change the structure of a document, or become a part of a name.

use crate::base::text::is_invisible;

/// Describes the first such character of a text that follows `skipped` lines.
pub(super) fn describe_first(text: &str, skipped: usize) -> Option<String> {
    let mut found = (skipped + 1..)
        .zip(text.lines())
        .filter_map(|(number, line)| Some((number, find_in_line(line)?)));
    let (number, character) = found.next()?;
    let (name, remedy) = match character {
        '\u{a0}' | '\u{2007}' | '\u{202f}' => ("a no-break space", "replace it with a plain space"),
        _ if character.is_whitespace() => ("a special space", "replace it with a plain space"),
        _ => ("an invisible character", "remove it"),
    };
    let others = match found.last() {
        Some((last, _)) => format!(", and check the lines up to {last}"),
        None => String::new(),
    };
    let code = u32::from(character);
    Some(format!(
        "line {number} has {name} (U+{code:04X}); {remedy}{others}"
    ))
}

/// Ignores comments, and the characters between two words, because prose has them on purpose.
fn find_in_line(line: &str) -> Option<char> {
    if line.is_ascii() {
        return None;
    }
    let is_syntax = |it: char| it.is_ascii_whitespace() || ":-,[]{}\"'#".contains(it);
    let mut before = ' ';
    let mut characters = line.chars().peekable();
    while let Some(character) = characters.next() {
        if character == '#' && before.is_ascii_whitespace() {
            break;
        }
        // Web pages put a zero-width space into long names, so that a line can break there.
        let is_in_name = character == '\u{200b}' && before.is_ascii();
        if !character.is_ascii()
            && is_invisible(character)
            && (is_in_name || is_syntax(before) || characters.peek().copied().is_none_or(is_syntax))
        {
            return Some(character);
        }
        before = character;
    }
    None
}
