//! Writes a renamed JSON field under both names, so that old scripts keep working. Use the
//! functions with `#[serde(flatten)]`.

use serde::{Serialize, Serializer};

macro_rules! former_names {
    ($($name:ident was $former:literal;)*) => {$(
        pub(crate) fn $name<S: Serializer>(value: &impl Serialize, serializer: S) -> Result<S::Ok, S::Error> {
            serializer.collect_map([(stringify!($name), value), ($former, value)])
        }
    )*};
}

former_names! {
    error was "fault";
    errors was "faults";
    ignored was "setAside";
    skipped was "notJudged";
}
