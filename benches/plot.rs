//! Draws the memory and the start time of a replica by the size of the cluster, as one SVG with two
//! bar charts.

use std::{fmt::Write as _, path::Path};

use anyhow::{Context, Result};

const WIDTH: usize = 720;
/// The room for the titles.
const TOP: usize = 48;
const ROW: usize = 32;
/// The length of the longest bar of a chart. Its label needs the rest of the room.
const BAR: f64 = 200.0;

/// The results for one size of the cluster.
#[derive(Clone, Copy)]
pub(crate) struct SizeResult {
    pub(crate) nodes: usize,
    pub(crate) memory_mib: f64,
    pub(crate) start_ms: f64,
}

/// Writes the file `sizing.svg` into the directory.
pub(crate) fn write(sizes: &[SizeResult], directory: &Path) -> Result<()> {
    std::fs::create_dir_all(directory)?;
    let path = directory.join("sizing.svg");
    std::fs::write(&path, svg(sizes)?)
        .with_context(|| format!("failed to write {}", path.display()))
}

fn svg(sizes: &[SizeResult]) -> Result<String> {
    let height = TOP + ROW * sizes.len() + 8;
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{WIDTH}\" height=\"{height}\" viewBox=\"0 0 {WIDTH} {height}\" \
         font-family=\"sans-serif\" font-size=\"14\" fill=\"#222\">\n<rect width=\"100%\" height=\"100%\" fill=\"white\"/>\n"
    );
    for (row, size) in sizes.iter().enumerate() {
        let y = TOP + ROW * row + 15;
        let nodes = match (size.nodes / 1_000, size.nodes % 1_000) {
            (0, rest) => rest.to_string(),
            (thousands, rest) => format!("{thousands},{rest:03}"),
        };
        writeln!(
            svg,
            "<text x=\"116\" y=\"{y}\" text-anchor=\"end\">{nodes} nodes</text>"
        )?;
    }
    let memory: Vec<f64> = sizes.iter().map(|size| size.memory_mib).collect();
    chart(&mut svg, 132.0, "Memory of a replica", &memory, |mib| {
        format!("{mib:.0} MiB")
    })?;
    let start: Vec<f64> = sizes.iter().map(|size| size.start_ms).collect();
    chart(&mut svg, 440.0, "Start until ready", &start, |ms| {
        format!("{:.1} s", ms / 1_000.0)
    })?;
    Ok(svg + "</svg>\n")
}

/// Adds a title, and a bar with a label for each value. The bars begin at `left`.
fn chart(
    svg: &mut String,
    left: f64,
    title: &str,
    values: &[f64],
    label: fn(f64) -> String,
) -> Result<()> {
    writeln!(
        svg,
        "<text x=\"{left}\" y=\"30\" font-weight=\"bold\">{title}</text>"
    )?;
    let largest = values.iter().copied().fold(f64::EPSILON, f64::max);
    for (row, &value) in values.iter().enumerate() {
        let (y, length) = (TOP + ROW * row, value / largest * BAR);
        writeln!(
            svg,
            "<rect x=\"{left}\" y=\"{y}\" width=\"{length:.1}\" height=\"20\" fill=\"#326ce5\"/>\n\
             <text x=\"{:.1}\" y=\"{}\">{}</text>",
            left + length + 8.0,
            y + 15,
            label(value)
        )?;
    }
    Ok(())
}
