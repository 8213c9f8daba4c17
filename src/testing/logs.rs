//! Captures the log lines of a test.

use std::{io, sync::Arc};

use parking_lot::Mutex;
use tracing::{Dispatch, subscriber::NoSubscriber};

/// The log lines.
#[derive(Clone, Default)]
pub(crate) struct Captured(Arc<Mutex<Vec<u8>>>);

impl io::Write for Captured {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Captured {
    pub(crate) fn text(&self) -> String {
        String::from_utf8(self.0.lock().clone()).unwrap()
    }
}

/// Returns a second subscriber. With only one, a log line is disabled for the whole process if
/// a thread without a subscriber logs it first. Keep the result until the end of the test.
pub(crate) fn second_subscriber() -> Dispatch {
    Dispatch::new(NoSubscriber::new())
}
