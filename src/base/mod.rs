//! Texts, times, names and other small values. Each job has one place, such as quoting a text or
//! describing a mistake in an object.

pub(crate) mod field_error;
pub(crate) mod finalizers;
pub(crate) mod fingerprint;
pub(crate) mod fips;
pub(crate) mod json_scan;
pub(crate) mod names;
pub(crate) mod object;
pub(crate) mod quantity;
pub(crate) mod text;
pub(crate) mod time;
