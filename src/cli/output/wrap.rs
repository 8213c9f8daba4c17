//! Breaks text into the lines of a terminal. A command stays on one line, because users copy it.

use unicode_width::UnicodeWidthStr;

/// The additional indentation of the later lines of a paragraph without a marker.
const HANGING: usize = 2;

/// Breaks a line that is no row of a table. Its later lines begin below its first word, after a
/// marker such as `1.` or `->`.
pub(super) fn wrap_paragraph(line: &str, room: usize) -> Vec<String> {
    if width(line) <= room {
        return vec![line.to_owned()];
    }
    let text = line.trim_start_matches(' ');
    let marker = text.split_once(' ').filter(|(first, _)| is_marker(first));
    let text = marker.map_or(text, |(_, rest)| rest);
    let first = &line[..line.len() - text.len()];
    let hanging = if marker.is_some() { 0 } else { HANGING };
    fill(text, first, &" ".repeat(first.len() + hanging), room)
}

fn is_marker(word: &str) -> bool {
    let number = word.strip_suffix('.');
    word == "->" || number.is_some_and(|number| number.parse::<usize>().is_ok())
}

/// Fills lines with the words of a text. The first line begins with `first`, and the others with
/// `later`.
pub(super) fn fill(text: &str, first: &str, later: &str, room: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for part in unbreakable_parts(text) {
        match lines.last_mut() {
            Some(line) if width(line) + width(&part) < room => line.extend([" ", &part]),
            Some(_) => lines.push(format!("{later}{part}")),
            None => lines.push(format!("{first}{part}")),
        }
    }
    lines
}

/// Returns the words of a text. A command counts as one word. It stands in backticks, or reaches
/// from the name of its program to the next punctuation mark.
pub(super) fn unbreakable_parts(text: &str) -> Vec<String> {
    let words: Vec<&str> = text.split_ascii_whitespace().collect();
    let mut parts = Vec::new();
    let mut rest = &words[..];
    while let [first, others @ ..] = rest {
        let last = if first.starts_with('`') && first.matches('`').count() == 1 {
            let end = others.iter().position(|word| word.contains('`'));
            end.map_or(0, |end| end + 1)
        } else if matches!(*first, "kubectl" | "helm") {
            let end = rest
                .iter()
                .position(|word| word.ends_with(['.', ',', ';', ':']));
            end.unwrap_or(others.len())
        } else {
            0
        };
        let (part, after) = rest.split_at(last + 1);
        parts.push(part.join(" "));
        rest = after;
    }
    parts
}

/// Returns the number of columns that a text takes in a terminal.
pub(super) fn width(text: &str) -> usize {
    uncolored(text).map(UnicodeWidthStr::width).sum()
}

/// Returns the texts between the colors. A color begins with an escape character and ends with `m`.
pub(super) fn uncolored(text: &str) -> impl Iterator<Item = &str> {
    let mut parts = text.split('\x1b');
    let first = parts.next();
    let colored = parts.filter_map(|part| part.split_once('m'));
    first.into_iter().chain(colored.map(|(_, text)| text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_lines_begin_below_the_text() {
        for (line, expected) in [
            (" 1. one two three four", [" 1. one two three", "    four"]),
            ("    -> one two three", ["    -> one two", "       three"]),
            (
                "\x1b[31mProblem\x1b[0m: one two three",
                ["\x1b[31mProblem\x1b[0m: one two", "  three"],
            ),
        ] {
            assert_eq!(wrap_paragraph(line, 17), expected);
        }
    }

    #[test]
    fn no_terminal_breaks_a_command_or_loses_a_word() {
        let commands = [
            "kubectl -n sriov get pods,nodes -o wide",
            "`echo 0 > /sys/x`",
            "kubectl sriov crds | kubectl apply -f -",
        ];
        let [first, second, third] = commands;
        let line = format!(
            "    -> {first}. If the Lease sriov-operator is held, run {second}, and then: {third}"
        );
        for room in 0..line.len() {
            let lines = wrap_paragraph(&line, room);
            assert!(lines[0].starts_with("    -> kubectl"), "{lines:?}");
            assert!(
                lines
                    .join(" ")
                    .split_whitespace()
                    .eq(line.split_whitespace())
            );
            assert!(lines.iter().all(|it| it.len() <= room.max(47)), "{lines:?}");
            for command in commands {
                assert!(lines.iter().any(|it| it.contains(command)), "{lines:?}");
            }
        }
    }
}
