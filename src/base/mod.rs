//! Texts, times, names and other small values. Each job has one place, such as quoting a text or
//! describing a mistake in an object.

pub mod field_error;
pub mod finalizers;
pub mod fingerprint;
pub(crate) mod fips;
pub mod json_scan;
pub mod names;
pub mod object;
pub mod quantity;
pub mod text;
pub mod time;
