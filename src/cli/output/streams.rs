//! The streams to which the commands print. A direct write would bypass the test harness, so that
//! passing tests would print warnings and errors.

use std::io::Write;

/// Returns the standard output.
pub(crate) fn stdout() -> impl Write {
    #[cfg(not(test))]
    return std::io::stdout().lock();
    #[cfg(test)]
    Captured
}

/// Returns the standard error.
pub(super) fn stderr() -> impl Write {
    #[cfg(not(test))]
    return std::io::stderr().lock();
    #[cfg(test)]
    Captured
}

/// Gives text to the test harness, which shows it only if the test fails.
#[cfg(test)]
struct Captured;

#[cfg(test)]
impl Write for Captured {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        print!("{}", String::from_utf8_lossy(bytes));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
