//! The FIPS mode, which the Cargo feature `fips` turns on. All cryptography then comes from the
//! FIPS module of AWS-LC.

use anyhow::{Result, ensure};
use rustls::crypto::aws_lc_rs;

/// This program was built for the FIPS mode.
pub(crate) const IS_FIPS: bool = cfg!(feature = "fips");

/// Fails if this is a FIPS build, but the module does not run in FIPS mode, or the defaults of TLS
/// have another algorithm.
pub(crate) fn check_mode() -> Result<()> {
    ensure!(
        !IS_FIPS || aws_lc_rs::default_provider().fips(),
        "this program was built for FIPS, but its cryptographic module is not in FIPS mode"
    );
    Ok(())
}
