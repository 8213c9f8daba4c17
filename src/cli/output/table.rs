//! Aligns tables. Neighboring lines with tabs are the rows of a table, and the tabs separate their cells.

use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

/// The widest column. A longer cell does not widen its column, because cells contain texts of users.
const MAX_COLUMN: usize = 256;
/// A column does not shrink below this width to fit a terminal.
const MIN_COLUMN: usize = 6;
const GAP: &str = "  ";

/// Aligns the columns of all tables. If a table is wider than `columns`, its widest cells continue on the next lines.
pub(super) fn align_tables(text: &str, columns: Option<usize>) -> String {
    let lines: Vec<&str> = text.lines().collect();
    let mut aligned = String::new();
    for table in lines.chunk_by(|a, b| a.contains('\t') && b.contains('\t')) {
        let mut widths = column_widths(table);
        // A terminal wraps other lines itself, and a command in them must stay in one piece.
        let columns = columns.filter(|_| widths.len() > 1);
        if let Some(columns) = columns {
            shrink(&mut widths, columns);
        }
        for row in table {
            let cells = row
                .split('\t')
                .zip(&widths)
                .map(|(cell, widest)| match columns {
                    Some(_) => wrap(cell, *widest),
                    None => vec![cell.to_owned()],
                });
            let cells: Vec<Vec<String>> = cells.collect();
            for line in 0..cells.iter().map(Vec::len).max().unwrap_or_default() {
                let parts = cells.iter().zip(&widths).map(|(cell, widest)| {
                    let part = cell.get(line).map_or("", String::as_str);
                    part.to_owned() + &" ".repeat(widest.saturating_sub(width(part)))
                });
                aligned.push_str(parts.collect::<Vec<_>>().join(GAP).trim_end());
                aligned.push('\n');
            }
        }
    }
    aligned
}

fn column_widths(table: &[&str]) -> Vec<usize> {
    let mut widths: Vec<usize> = Vec::new();
    for (column, cell) in table.iter().flat_map(|row| row.split('\t').enumerate()) {
        let width = width(cell).min(MAX_COLUMN);
        match widths.get_mut(column) {
            Some(widest) => *widest = width.max(*widest),
            None => widths.push(width),
        }
    }
    widths
}

fn shrink(widths: &mut [usize], columns: usize) {
    let gaps = GAP.len() * (widths.len() - 1);
    while gaps + widths.iter().sum::<usize>() > columns {
        match widths.iter_mut().max() {
            Some(widest) if *widest > MIN_COLUMN => *widest -= 1,
            _ => return,
        }
    }
}

/// Breaks a cell into lines, between words if possible. A broken cell loses its colors, which would also paint its neighbors.
fn wrap(cell: &str, columns: usize) -> Vec<String> {
    if width(cell) <= columns {
        return vec![cell.to_owned()];
    }
    let (mut lines, mut line) = (Vec::new(), String::new());
    for character in uncolored(cell).flat_map(str::chars) {
        if character != ' ' && line.width() + character.width().unwrap_or_default() > columns {
            let blank = line
                .rfind(' ')
                .filter(|blank| !line[..*blank].trim().is_empty());
            let rest = line.split_off(blank.map_or(line.len(), |blank| blank + 1));
            lines.push(std::mem::replace(&mut line, rest).trim_end().to_owned());
        }
        line.push(character);
    }
    lines.push(line.trim_end().to_owned());
    lines
}

/// Returns the number of columns that a cell takes in a terminal.
fn width(cell: &str) -> usize {
    uncolored(cell).map(UnicodeWidthStr::width).sum()
}

/// Returns the texts between the colors. A color begins with an escape character and ends with `m`.
fn uncolored(cell: &str) -> impl Iterator<Item = &str> {
    let mut parts = cell.split('\x1b');
    let first = parts.next();
    let colored = parts.filter_map(|part| part.split_once('m'));
    first.into_iter().chain(colored.map(|(_, text)| text))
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
        let text = "a line that is no table stays whole\nNAME\tCHANGE\tN\nworker-with-a-long-name\t\x1b[31mone two three four\x1b[0m\t1";
        let expected = "a line that is no table stays whole
NAME           CHANGE        N
worker-with-a  one two       1
-long-name     three four
";
        assert_eq!(align_tables(text, Some(30)), expected);
    }
}
