//! Prints the demo: one line for each step with the time since the start, and details below it.
//!
//! `DEMO_SVG=file` also writes the main steps as an animated picture.

use std::cell::{Cell, RefCell};
use std::fmt::Write as _;
use std::io::IsTerminal as _;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};

/// Longer lines continue on the next line.
const WIDTH: usize = 138;
/// The picture shows no pause that is longer.
const LONGEST_PAUSE: Duration = Duration::from_millis(1500);

/// How a part of a line looks.
#[derive(Clone, Copy)]
enum Style {
    Plain,
    Bold,
    Dim,
    Success,
    Failure,
}

impl Style {
    fn escape_code(self) -> &'static str {
        match self {
            Self::Plain => "0",
            Self::Bold => "1",
            Self::Dim => "2",
            Self::Success => "32",
            Self::Failure => "31",
        }
    }

    fn color(self) -> &'static str {
        match self {
            Self::Plain => "#e6edf3",
            Self::Bold => "#ffffff",
            Self::Dim => "#9198a1",
            Self::Success => "#3fb950",
            Self::Failure => "#f85149",
        }
    }
}

type Line = Vec<(Style, String)>;

/// The transcript on stdout.
pub(crate) struct Transcript {
    start: Instant,
    has_colors: bool,
    /// True while the printed lines also go into the picture.
    is_recording: Cell<bool>,
    /// The lines of the picture.
    lines: RefCell<Vec<(Duration, Line)>>,
}

impl Transcript {
    /// Starts the clock. Only terminals get colors, and not if `NO_COLOR` is set.
    pub(crate) fn new() -> Self {
        let no_color = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
        Self {
            start: Instant::now(),
            has_colors: std::io::stdout().is_terminal() && !no_color,
            is_recording: Cell::new(false),
            lines: RefCell::default(),
        }
    }

    /// Prints the title.
    pub(crate) fn title(&self, text: &str) {
        self.print(vec![]);
        self.is_recording.set(true);
        self.print(vec![(Style::Bold, text.to_owned())]);
        self.print(vec![]);
        self.is_recording.set(false);
    }

    /// Prints the heading of the following steps.
    pub(crate) fn heading(&self, text: &str) {
        self.print(vec![]);
        self.print(vec![(Style::Bold, text.to_owned())]);
        self.print(vec![]);
    }

    /// Does a step that the picture shows too. The picture has room for about 30 lines.
    pub(crate) async fn main_step(
        &self,
        text: &str,
        work: impl AsyncFnOnce() -> Result<Vec<String>>,
    ) -> Result<()> {
        self.is_recording.set(true);
        let result = self.step(text, work).await;
        self.is_recording.set(false);
        result
    }

    /// Does a step, and prints the lines that `work` returns.
    pub(crate) async fn step(
        &self,
        text: &str,
        work: impl AsyncFnOnce() -> Result<Vec<String>>,
    ) -> Result<()> {
        let details = work().await.with_context(|| text.to_owned())?;
        self.print_step(Style::Success, "✓", text);
        let lines = details.iter().flat_map(|line| line.lines());
        for line in lines.flat_map(wrap) {
            self.print(vec![(Style::Dim, format!("             {line}"))]);
        }
        Ok(())
    }

    /// Prints a text between the steps.
    pub(crate) fn note(&self, text: &str, body: &str) {
        self.print(vec![]);
        self.print(vec![(Style::Bold, text.to_owned())]);
        for line in body.lines() {
            self.print(vec![(Style::Plain, format!("  {line}"))]);
        }
        self.print(vec![]);
    }

    /// Prints the step that failed, and the reasons.
    pub(crate) fn failure(&self, error: &anyhow::Error) {
        self.print_step(Style::Failure, "✗", &error.to_string());
        for cause in error.chain().skip(1) {
            for line in cause.to_string().lines() {
                self.print(vec![(Style::Plain, format!("             {line}"))]);
            }
        }
    }

    /// Prints the last line, and writes the picture if `DEMO_SVG` names a file.
    pub(crate) fn end(&self) -> Result<()> {
        let seconds = self.start.elapsed().as_secs_f32();
        self.print(vec![]);
        let text = format!("All steps succeeded in {seconds:.1} s.");
        self.print(vec![(Style::Bold, text)]);
        if let Some(file) = std::env::var_os("DEMO_SVG").filter(|file| !file.is_empty()) {
            let path = Path::new(&file);
            std::fs::write(path, self.picture()?)
                .with_context(|| format!("failed to write {}", path.display()))?;
        }
        Ok(())
    }

    fn print_step(&self, style: Style, mark: &str, text: &str) {
        let time = format!("[{:>6.1} s] ", self.start.elapsed().as_secs_f32());
        self.print(vec![
            (Style::Dim, time),
            (style, mark.to_owned()),
            (Style::Plain, format!(" {text}")),
        ]);
    }

    fn print(&self, line: Line) {
        let mut text = String::new();
        for (style, part) in &line {
            if self.has_colors {
                let _ = write!(text, "\x1b[{}m{part}\x1b[0m", style.escape_code());
            } else {
                text.push_str(part);
            }
        }
        println!("{text}");
        if self.is_recording.get() {
            self.lines.borrow_mut().push((self.start.elapsed(), line));
        }
    }

    /// Draws the main steps as an SVG. Each line is hidden until its time has come.
    fn picture(&self) -> Result<String> {
        let lines = self.lines.borrow();
        let height = 20 + 18 * lines.len();
        let mut svg = format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 1240 {height}\" role=\"img\" aria-label=\"make demo\">\n\
             <style>text {{ font: 13px ui-monospace, monospace; white-space: pre }} \
             @keyframes hidden {{ from, to {{ opacity: 0 }} }}</style>\n\
             <rect width=\"1240\" height=\"{height}\" rx=\"8\" fill=\"#0d1117\"/>\n"
        );
        let (mut shown, mut last) = (Duration::ZERO, Duration::ZERO);
        for (number, (at, line)) in lines.iter().enumerate() {
            shown += at.saturating_sub(last).min(LONGEST_PAUSE);
            last = *at;
            let (y, seconds) = (24 + 18 * number, shown.as_secs_f32());
            write!(
                svg,
                "<text x=\"14\" y=\"{y}\" xml:space=\"preserve\" style=\"animation: hidden {seconds:.1}s\">"
            )?;
            for (style, part) in line {
                let part = part.replace('&', "&amp;").replace('<', "&lt;");
                write!(svg, "<tspan fill=\"{}\">{part}</tspan>", style.color())?;
            }
            svg.push_str("</text>\n");
        }
        svg.push_str("</svg>\n");
        Ok(svg)
    }
}

/// Breaks a line between words. The new lines have the indentation of the first one.
fn wrap(line: &str) -> Vec<String> {
    let text = line.trim_start();
    let indentation = &line[..line.len() - text.len()];
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(last) if last.chars().count() + word.chars().count() < WIDTH => {
                last.push(' ');
                last.push_str(word);
            }
            _ => lines.push(format!("{indentation}{word}")),
        }
    }
    lines
}
