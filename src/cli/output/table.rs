//! Aligns tables. Neighboring lines with tabs are the rows of a table, and the tabs separate their
//! cells. A line whose only tab is its first character is a note about the row above it.
//!
//! No word is ever split, because users copy the names in a table.

use super::wrap::{fill, unbreakable_parts, uncolored, width, wrap_paragraph};

/// The widest column. A longer cell does not widen its column, because cells contain texts of
/// users.
const MAX_COLUMN: usize = 256;
/// A column does not shrink below this width to fit a terminal.
const MIN_COLUMN: usize = 12;
/// A longer word in the last column, such as a URL in a message, does not change the layout.
const MAX_LAST_WORD: usize = 52;
const GAP: &str = "  ";
const NOTE_INDENT: &str = "    ";

#[derive(Clone, Copy, Default)]
struct Column {
    width: usize,
    /// The smallest width at which all words fit.
    min_width: usize,
}

/// Aligns the columns of all tables. If a table is wider than the terminal, its widest cells
/// continue on the next lines. If that is not enough, the first cells of each row get their own
/// lines. The lines between the tables wrap too.
pub(super) fn align_tables(text: &str, terminal: Option<usize>) -> String {
    let lines: Vec<&str> = text.lines().collect();
    let mut aligned = String::new();
    for table in lines.chunk_by(|a, b| a.contains('\t') && b.contains('\t')) {
        match table {
            [line] if !line.contains('\t') => {
                for line in wrap_paragraph(line, terminal.unwrap_or(usize::MAX)) {
                    push_line(&mut aligned, "", &line);
                }
            }
            _ => push_table(&mut aligned, table, terminal),
        }
    }
    aligned
}

fn push_table(out: &mut String, table: &[&str], terminal: Option<usize>) {
    let mut columns = measure(table);
    let inner_indent = format!("{}{GAP}", indent_of(table[0]));
    let own_lines = terminal.map_or(0, |terminal| {
        fit(&mut columns, terminal, inner_indent.len())
    });
    for row in table {
        if let Some(note) = as_note(row) {
            let room = terminal
                .unwrap_or(usize::MAX)
                .saturating_sub(NOTE_INDENT.len());
            for line in wrap(note, room) {
                push_line(out, NOTE_INDENT, &line);
            }
            continue;
        }
        let mut cells = row.split('\t');
        let mut indent = "";
        for cell in cells.by_ref().take(own_lines) {
            push_line(out, indent, cell);
            indent = &inner_indent;
        }
        let cells: Vec<Vec<String>> = cells
            .zip(&columns)
            .map(|(cell, column)| match terminal {
                Some(_) => wrap(cell, column.width),
                None => vec![cell.to_owned()],
            })
            .collect();
        push_cells(out, indent, &cells, &columns);
    }
}

/// Adds the lines of cells that stand beside each other.
fn push_cells(out: &mut String, indent: &str, cells: &[Vec<String>], columns: &[Column]) {
    for index in 0..cells.iter().map(Vec::len).max().unwrap_or_default() {
        let mut line = String::new();
        for (cell, column) in cells.iter().zip(columns) {
            let part = cell.get(index).map_or("", String::as_str);
            let padding = " ".repeat(column.width.saturating_sub(width(part)));
            line.extend([part, &padding, GAP]);
        }
        push_line(out, indent, &line);
    }
}

fn push_line(out: &mut String, indent: &str, text: &str) {
    out.extend([indent, text.trim_end(), "\n"]);
}

fn as_note(row: &str) -> Option<&str> {
    row.strip_prefix('\t').filter(|note| !note.contains('\t'))
}

fn indent_of(text: &str) -> &str {
    &text[..text.len() - text.trim_start_matches(' ').len()]
}

fn measure(table: &[&str]) -> Vec<Column> {
    let mut columns: Vec<Column> = Vec::new();
    for row in table.iter().filter(|row| as_note(row).is_none()) {
        for (index, cell) in row.split('\t').enumerate() {
            if index == columns.len() {
                columns.push(Column::default());
            }
            let whole = width(cell).min(MAX_COLUMN);
            let words = unbreakable_parts(cell);
            let longest_word = words.iter().map(|it| width(it)).max().unwrap_or_default();
            let needed = (indent_of(cell).len() + longest_word).max(MIN_COLUMN);
            let column = &mut columns[index];
            column.width = column.width.max(whole);
            column.min_width = column.min_width.max(needed.min(whole));
        }
    }
    if let Some(last) = columns.last_mut() {
        last.min_width = last.min_width.min(MAX_LAST_WORD);
    }
    columns
}

/// Fits the columns into the terminal. Removes the first columns if they need their own lines, and
/// returns their number. The other columns then begin after `indent`.
fn fit(columns: &mut Vec<Column>, terminal: usize, indent: usize) -> usize {
    let mut room = terminal;
    let mut removed = 0;
    while columns.len() > 1 && total(columns, |it| it.min_width) > room {
        columns.remove(0);
        removed += 1;
        room = terminal.saturating_sub(indent);
    }
    while total(columns, |it| it.width) > room {
        let widest = columns
            .iter_mut()
            .filter(|it| it.width > it.min_width)
            .max_by_key(|it| it.width);
        match widest {
            Some(widest) => widest.width -= 1,
            None => break,
        }
    }
    removed
}

/// Returns the width of the columns with their gaps.
fn total(columns: &[Column], width_of: fn(&Column) -> usize) -> usize {
    columns.iter().map(width_of).sum::<usize>() + GAP.len() * columns.len().saturating_sub(1)
}

/// Breaks a cell into lines between its words. A broken cell loses its colors, which would also
/// paint its neighbors.
fn wrap(cell: &str, room: usize) -> Vec<String> {
    if width(cell) <= room {
        return vec![cell.to_owned()];
    }
    let text: String = uncolored(cell).collect();
    let indent = indent_of(&text);
    fill(&text, indent, indent, room)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_very_long_cell_does_not_widen_the_other_rows() {
        let aligned = align_tables(&format!("a\tb\n{}\tc", "x".repeat(70_000)), None);
        assert_eq!(aligned.lines().next().unwrap().len(), MAX_COLUMN + 3);
    }

    #[test]
    fn wide_characters_take_two_columns() {
        let aligned = align_tables("網絡\tx\nabcde\ty", None);
        assert_eq!(aligned, "網絡   x\nabcde  y\n");
    }

    #[test]
    fn a_table_fits_the_terminal_and_loses_no_text() {
        let text = "a line that is no table continues on the next one\nNAME\tCHANGE\tN\nworker-with-a-long-name\t\x1b[31mone two three four\x1b[0m\t1";
        let expected = "a line that is no table continues on the
  next one
NAME                     CHANGE        N
worker-with-a-long-name  one two       1
                         three four
";
        assert_eq!(align_tables(text, Some(40)), expected);
    }

    #[test]
    fn a_name_that_leaves_no_room_gets_its_own_line() {
        let text = "  NODE\tNIC\tVFS\n  worker-with-a-long-name\tens1f0\t4";
        let expected = "  NODE\n    NIC     VFS\n  worker-with-a-long-name\n    ens1f0  4\n";
        assert_eq!(align_tables(text, Some(30)), expected);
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
                aligned.lines().all(|line| line.len() <= terminal.max(42)),
                "{aligned}"
            );
        }
    }
}
