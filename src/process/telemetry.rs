//! Logs: their format, and their level, which follows `spec.logLevel` of the config.
//!
//! The log never contains bodies of requests and responses, because they can contain keys. No field
//! can end a line or control a terminal.

use std::io;

use tracing::level_filters::LevelFilter;
use tracing_subscriber::{
    Layer, Registry,
    filter::Targets,
    layer::SubscriberExt as _,
    reload,
    util::{SubscriberInitExt as _, TryInitError},
};

use crate::{base::text::escape_control, settings::LogFormat};

/// The target of the log lines of this crate.
const OWN_TARGET: &str = env!("CARGO_CRATE_NAME");

/// The module of the Kubernetes client whose warnings contain complete responses, such as Secrets.
const QUOTES_BODIES: &str = "kube_client::client";

/// The TLS library. Its warnings repeat the input of untrusted clients without a limit. The server
/// logs failed handshakes itself.
const QUOTES_CLIENTS: &str = "rustls";

/// The log level of the operator's own code. Dependencies always log at `warn`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Verbosity {
    /// `spec.logLevel: 0`.
    #[default]
    Info,
    /// `spec.logLevel: 1`.
    Debug,
    /// `spec.logLevel: 2`.
    Trace,
}

impl Verbosity {
    /// Returns the verbosity for `spec.logLevel`. The schema allows only 0 to 2, but an old object
    /// can have another value.
    #[must_use]
    pub(crate) fn from_log_level(level: i64) -> Self {
        match level {
            ..=0 => Self::Info,
            1 => Self::Debug,
            2.. => Self::Trace,
        }
    }

    fn filter(self) -> Targets {
        let own_level = match self {
            Self::Info => LevelFilter::INFO,
            Self::Debug => LevelFilter::DEBUG,
            Self::Trace => LevelFilter::TRACE,
        };
        Targets::new()
            .with_default(LevelFilter::WARN)
            .with_target(QUOTES_BODIES, LevelFilter::ERROR)
            .with_target(QUOTES_CLIENTS, LevelFilter::OFF)
            .with_target(OWN_TARGET, own_level)
    }
}

/// Changes the log level while the process runs. Clones change the same level.
#[derive(Debug, Clone)]
pub(crate) struct LevelHandle(reload::Handle<Targets, Registry>);

impl LevelHandle {
    /// Changes the log level.
    pub(crate) fn set(&self, verbosity: Verbosity) {
        // Fails only if the subscriber no longer exists.
        if let Err(error) = self.0.reload(verbosity.filter()) {
            tracing::error!(%error, "failed to change the log level");
        }
    }
}

/// Writes each line with its control characters escaped, whichever field contains them.
struct EscapedLines<W>(W);

impl<W: io::Write> io::Write for EscapedLines<W> {
    /// The subscriber writes one whole line at a time.
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(line);
        let text = text.strip_suffix('\n').unwrap_or(&text);
        self.0
            .write_all(format!("{}\n", escape_control(text)).as_bytes())?;
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// Starts to write logs to standard error, at first with `Verbosity::Info`.
pub(crate) fn init(format: LogFormat) -> Result<LevelHandle, TryInitError> {
    let (subscriber, handle) = subscriber(format, io::stderr);
    subscriber.try_init()?;
    Ok(handle)
}

fn subscriber<W: io::Write + 'static>(
    format: LogFormat,
    writer: impl Fn() -> W + Send + Sync + 'static,
) -> (impl tracing::Subscriber + Send + Sync, LevelHandle) {
    let (filter, handle) = reload::Layer::new(Verbosity::default().filter());
    let lines = tracing_subscriber::fmt::layer().with_writer(move || EscapedLines(writer()));
    let lines: Box<dyn Layer<_> + Send + Sync> = match format {
        LogFormat::Text => lines.with_ansi(false).boxed(),
        LogFormat::Json => lines.json().flatten_event(true).boxed(),
    };
    (
        tracing_subscriber::registry().with(filter).with(lines),
        LevelHandle(handle),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::logs::{Captured, second_subscriber};

    fn logged(format: LogFormat, body: impl FnOnce(&LevelHandle)) -> String {
        let captured = Captured::default();
        let writer = captured.clone();
        let (subscriber, handle) = subscriber(format, move || writer.clone());
        let _second = second_subscriber();
        tracing::subscriber::with_default(subscriber, || body(&handle));
        captured.text()
    }

    #[test]
    fn our_level_follows_the_handle() {
        let text = logged(LogFormat::Text, |level| {
            tracing::debug!("before");
            level.set(Verbosity::Debug);
            tracing::debug!("during");
            tracing::trace!("finer");
            level.set(Verbosity::Trace);
            tracing::trace!("finest");
            level.set(Verbosity::Info);
            tracing::debug!("after");
        });
        for (message, expected) in [
            ("before", false),
            ("during", true),
            ("finer", false),
            ("finest", true),
            ("after", false),
        ] {
            assert_eq!(text.contains(message), expected, "{message} in {text}");
        }
    }

    #[test]
    fn dependencies_stay_at_warn_with_every_log_level() {
        let text = logged(LogFormat::Text, |level| {
            level.set(Verbosity::Trace);
            tracing::info!(target: "hyper::proto", "chatter");
            tracing::warn!(target: "hyper::proto", "trouble");
        });
        assert!(
            !text.contains("chatter") && text.contains("trouble"),
            "{text}"
        );
    }

    #[test]
    fn a_warning_that_quotes_a_body_or_a_client_is_not_logged() {
        let text = logged(LogFormat::Text, |level| {
            level.set(Verbosity::Trace);
            tracing::warn!(target: "kube_client::client", "tls.key: c2VjcmV0");
            tracing::warn!(target: "rustls::msgs::handshake", "Illegal SNI hostname received");
        });
        assert_eq!(text, "");
    }

    #[test]
    fn json_lines_are_json() {
        let text = logged(LogFormat::Json, |_| {
            tracing::info!(policy = "p", "admitted");
        });
        let line: serde_json::Value = serde_json::from_str(text.trim()).unwrap();
        assert_eq!(line["message"], "admitted");
        assert_eq!(line["policy"], "p");
        assert_eq!(line["level"], "INFO");
    }

    #[test]
    fn no_field_can_end_a_line_or_control_a_terminal() {
        let forged = "\u{1b}[2J\u{9b}2J\n2026-12-17T00:00:00Z ERROR forged";
        for format in [LogFormat::Text, LogFormat::Json] {
            let text = logged(format, |_| {
                let _inside = tracing::info_span!("review", uid = %forged).entered();
                tracing::info!(message = forged, "the field is called message");
                tracing::info!(text = forged, shown = %forged, debug = ?forged, "all ways to log");
                tracing::info!("{forged}");
            });
            assert_eq!(text.lines().count(), 3, "{text}");
            let has_control = |line: &str| line.chars().any(char::is_control);
            assert!(!text.lines().any(has_control), "{text:?}");
            assert!(text.matches("ERROR forged").count() >= 6, "{text}");
            if matches!(format, LogFormat::Json) {
                for line in text.lines() {
                    serde_json::from_str::<serde_json::Value>(line).unwrap();
                }
            }
        }
    }

    #[test]
    fn log_lines_contain_the_fields_of_their_spans() {
        for (format, said) in [
            (LogFormat::Text, "review{uid=\"u-1\"}"),
            (LogFormat::Json, "\"uid\":\"u-1\""),
        ] {
            let text = logged(format, |_| {
                let _inside = tracing::info_span!("review", uid = "u-1").entered();
                tracing::warn!("a network is read live");
            });
            assert!(text.contains(said), "{said} in {text}");
        }
    }

    #[test]
    fn log_levels_outside_the_schema_take_the_nearest() {
        for (level, verbosity) in [
            (i64::MIN, Verbosity::Info),
            (0, Verbosity::Info),
            (1, Verbosity::Debug),
            (2, Verbosity::Trace),
            (i64::MAX, Verbosity::Trace),
        ] {
            assert_eq!(Verbosity::from_log_level(level), verbosity, "{level}");
        }
    }
}
