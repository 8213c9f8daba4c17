//! The streams to which the commands print. A direct write would bypass the test harness, so that
//! passing tests would print warnings and errors.

use std::io::Write;

/// Returns the standard output.
pub(crate) fn stdout() -> impl Write {
    #[cfg(not(test))]
    return std::io::stdout().lock();
    #[cfg(test)]
    Captured(0)
}

/// Returns the standard error.
pub(super) fn stderr() -> impl Write {
    #[cfg(not(test))]
    return std::io::stderr().lock();
    #[cfg(test)]
    Captured(1)
}

#[cfg(test)]
thread_local! {
    static PRINTED: std::cell::RefCell<[String; 2]> = std::cell::RefCell::default();
}

/// Returns the standard output and the standard error of this thread since the last call.
#[cfg(test)]
pub(crate) fn take_printed() -> [String; 2] {
    PRINTED.take()
}

/// Keeps text in the stream with this index, and gives it to the test harness, which shows it only
/// if the test fails.
#[cfg(test)]
struct Captured(usize);

#[cfg(test)]
impl Write for Captured {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        let text = String::from_utf8_lossy(bytes);
        print!("{text}");
        PRINTED.with_borrow_mut(|streams| streams[self.0].push_str(&text));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
