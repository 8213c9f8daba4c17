//! Fits text into a terminal. Neighboring lines with tabs are the rows of a table, and the tabs
//! separate their cells. A line whose only tab is its first character is a note about the row above
//! it.
//!
//! No word and no command is ever split, because users copy them.

use comfy_table::{ColumnConstraint, ContentArrangement, LineStyle, Table, TableStyle, Width};
use textwrap::{Options, WordSplitter, core::display_width};

/// A longer row does not widen its table, because cells contain texts of users.
const MAX_ROW: usize = 4096;
const GAP: u16 = 2;
/// Stands for a blank of a command during the layout. Unicode reserves it for private use.
const GLUE: &str = "\u{e000}";
/// Marks the end of a row during the layout. No cell contains a control character.
const ROW_END: char = '\r';

/// Aligns the columns of all tables. If a line or a table is wider than the terminal, its text
/// continues on the next lines.
pub(super) fn align_tables(text: &str, terminal: Option<u16>) -> String {
    let glued = terminal.map(|_| glue_commands(text));
    let lines: Vec<&str> = glued.as_deref().unwrap_or(text).lines().collect();
    let mut aligned = String::new();
    for part in lines.chunk_by(|a, b| a.contains('\t') && b.contains('\t')) {
        let text = match part {
            [line] if !line.contains('\t') => wrap(line, 2, terminal),
            rows => table(rows, terminal),
        };
        aligned.extend(text.lines().flat_map(|line| [line.trim_end(), "\n"]));
    }
    aligned.replace(GLUE, " ")
}

fn table(rows: &[&str], terminal: Option<u16>) -> String {
    let mut table = Table::new();
    table.load_style(TableStyle::new().row_separator(LineStyle::none().fill(ROW_END)));
    // The notes before the first row, and then those after each row.
    let mut notes = vec![String::new()];
    for row in rows {
        if row.rfind('\t') == Some(0) || row.len() > MAX_ROW {
            let note = wrap(&row.replace('\t', "    "), 0, terminal);
            notes[table.row_count()].push_str(&note);
        } else {
            // The indentation belongs to the first word.
            let cells = row.trim_start_matches(' ');
            table.add_row((GLUE.repeat(row.len() - cells.len()) + cells).split('\t'));
            notes.push(String::new());
        }
    }
    for column in table.column_iter_mut() {
        column.set_padding((0, GAP));
    }
    if let Some(terminal) = terminal {
        let bounds = (0..table.column_count()).map(|index| longest_word(&table, index));
        table.set_constraints(bounds.collect::<Vec<_>>());
        table.set_width(terminal.saturating_add(GAP));
        table.set_content_arrangement(ContentArrangement::Dynamic);
    }
    let mut notes = notes.into_iter();
    let mut text = notes.next().unwrap_or_default();
    for line in table.lines() {
        let note = line.starts_with(ROW_END).then(|| notes.next()).flatten();
        text += &note.unwrap_or(line + "\n");
    }
    text.extend(notes);
    text
}

fn longest_word(table: &Table, column: usize) -> ColumnConstraint {
    let cells = table.column_cells_iter(column).flatten();
    let words = cells.filter_map(|it| it.content().split(' ').map(display_width).max());
    let width = u16::try_from(words.max().unwrap_or_default()).unwrap_or_default();
    ColumnConstraint::LowerBoundary(Width::Fixed(width + GAP))
}

/// Breaks a line between its words. The later lines begin below the word after a marker such as
/// `1.` or `->`, or else `hanging` columns after the first word.
fn wrap(line: &str, hanging: usize, terminal: Option<u16>) -> String {
    let Some(width) = terminal else {
        return format!("{line}\n");
    };
    let text = line.trim_start_matches(' ');
    let is_number = |word: &str| word.parse::<u32>().is_ok();
    let is_marker = |word: &str| word == "->" || word.strip_suffix('.').is_some_and(is_number);
    let (text, hanging) = match text.split_once(' ') {
        Some((first, rest)) if is_marker(first) => (rest, 0),
        _ => (text, hanging),
    };
    let first = &line[..line.len() - text.len()];
    let later = " ".repeat(first.len() + hanging);
    let options = Options::new(width.into())
        .break_words(false)
        .word_splitter(WordSplitter::NoHyphenation)
        .initial_indent(first)
        .subsequent_indent(&later);
    textwrap::fill(text, options) + "\n"
}

/// Turns each command into one word. A command stands in backticks, or reaches from the name of its
/// program to the next punctuation mark.
fn glue_commands(text: &str) -> String {
    let mut is_command = false;
    let mut is_quoted = false;
    let words = text.split_inclusive([' ', '\t', '\n']).map(|word| {
        let has_blank = word.ends_with(' ');
        is_quoted = has_blank && is_quoted != (word.matches('`').count() == 1);
        is_command |= matches!(word, "kubectl " | "helm ");
        is_command &= has_blank && !word.trim_end().ends_with(['.', ',', ';', ':']);
        word.replace(' ', if is_command || is_quoted { GLUE } else { " " })
    });
    words.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_very_long_cell_does_not_widen_the_other_rows() {
        let aligned = align_tables(&format!("a\tb\n{}\tc", "x".repeat(70_000)), None);
        assert_eq!(aligned.lines().next(), Some("a  b"));
    }

    #[test]
    fn wide_characters_take_two_columns() {
        let aligned = align_tables("網絡\tx\nabcde\ty", None);
        assert_eq!(aligned, "網絡   x\nabcde  y\n");
    }

    #[test]
    fn a_table_fits_the_terminal_and_loses_no_text() {
        let text = "a line that is no table continues on the next one\nNAME\tCHANGE\tN\nworker-with-a-long-name\tone two three four\t1";
        let expected = "a line that is no table continues on the
  next one
NAME                     CHANGE        N
worker-with-a-long-name  one two       1
                         three four
";
        assert_eq!(align_tables(text, Some(40)), expected);
    }

    #[test]
    fn a_name_that_fills_its_column_keeps_its_indentation() {
        let text = "  NODE\tTEXT\n  worker-with-a-long-name\tone two";
        let aligned = align_tables(text, Some(30));
        assert!(aligned.lines().all(|it| it.starts_with("  ")), "{aligned}");
    }

    #[test]
    fn a_note_neither_ends_nor_widens_its_table() {
        let text = "a\t1\n\tdefault/one, default/two\nlonger\t2";
        let expected = "a       1\n    default/one,\n    default/two\nlonger  2\n";
        assert_eq!(align_tables(text, Some(20)), expected);
    }

    #[test]
    fn no_terminal_splits_or_loses_a_word() {
        let node = "n".repeat(40);
        let text =
            format!("POD\tNODE\tTEXT\ndefault/upf-866f99b67f-vvt7w\t{node}\tsome words on {node}");
        let mut words: Vec<&str> = text.split_whitespace().collect();
        words.sort_unstable();
        for terminal in 0..140 {
            let aligned = align_tables(&text, Some(terminal));
            let mut shown: Vec<&str> = aligned.split_whitespace().collect();
            shown.sort_unstable();
            assert_eq!(shown, words);
            assert!(
                aligned
                    .lines()
                    .all(|line| line.len() <= usize::from(terminal).max(112)),
                "{aligned}"
            );
        }
    }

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
            assert_eq!(align_tables(line, Some(17)), expected.join("\n") + "\n");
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
            let text = align_tables(&line, room.try_into().ok());
            let lines: Vec<&str> = text.lines().collect();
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
