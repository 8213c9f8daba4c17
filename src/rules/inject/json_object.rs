//! The maps of a pod, such as labels and resource limits, borrowed from the text of the review.

use crate::base::json_scan::Scanner;

/// The most values of a part of a pod that the injector reads. A value needs up to 16 times the
/// memory of its text, and a pod with more values hardly fits into etcd.
pub(super) const MAX_POD_VALUES: usize = 200_000;

/// The members of a JSON object: their names, and the JSON texts of their values.
#[derive(Debug, Default)]
pub(super) struct JsonObject<'a>(Vec<(&'a str, &'a str)>);

impl<'a> JsonObject<'a> {
    /// Reads the object at the scanner. Returns `Some(None)` for null.
    pub(super) fn read(scanner: &mut Scanner<'a>) -> Option<Option<Self>> {
        if scanner.skip_null().is_some() {
            return Some(None);
        }
        let mut members = Vec::new();
        scanner.members(|name, scanner| {
            members.push((name, scanner.value()?));
            (members.len() <= MAX_POD_VALUES).then_some(())
        })?;
        Some(Some(Self(members)))
    }

    /// Returns the JSON text of a value. If a name occurs twice, the last value counts, as for the
    /// API server.
    pub(super) fn get(&self, name: &str) -> Option<&'a str> {
        let mut members = self.0.iter().rev();
        members
            .find(|(own, _)| *own == name)
            .map(|(_, value)| *value)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.0.iter().copied()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
