//! Ranges of virtual functions, and the entries of `pfNames` with the format `<PF>#<first>-<last>`.

use std::fmt;

use crate::api::node_state::VfGroup;

/// The virtual functions `start` to `end` of a NIC, both included.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct VfRange {
    start: u32,
    end: u32,
}

impl VfRange {
    /// Returns `None` if `end` is before `start`.
    pub fn new(start: u32, end: u32) -> Option<Self> {
        (start <= end).then_some(Self { start, end })
    }

    /// Returns all virtual functions of a NIC, which an entry without a range claims. Returns
    /// `None` if `num_vfs` is 0.
    pub fn whole(num_vfs: u32) -> Option<Self> {
        let end = num_vfs.checked_sub(1)?;
        Some(Self { start: 0, end })
    }

    /// Parses the text of a range, such as `0-3`.
    pub fn parse(text: &str) -> Option<Self> {
        let (start, end) = text.split_once('-')?;
        Self::new(start.parse().ok()?, end.parse().ok()?)
    }

    /// Returns the range of a group, or `None` if it is missing or invalid.
    pub(crate) fn of_group(group: &VfGroup) -> Option<Self> {
        Self::parse(group.vf_range.as_deref()?)
    }

    /// Returns the range from the start of this range to the end of a later one.
    #[must_use]
    pub fn joined(self, later: Self) -> Self {
        Self {
            start: self.start,
            end: later.end.max(self.end),
        }
    }

    /// Returns the virtual functions that both ranges contain.
    pub(crate) fn common(self, other: Self) -> Option<Self> {
        Self::new(self.start.max(other.start), self.end.min(other.end))
    }

    pub fn start(self) -> u32 {
        self.start
    }

    pub fn end(self) -> u32 {
        self.end
    }

    /// Returns true if both ranges contain the same virtual function.
    pub(crate) fn has_overlap(self, other: Self) -> bool {
        self.start <= other.end && other.start <= self.end
    }
}

/// Sorts ranges, and joins those that overlap or meet.
pub(crate) fn normalized(mut ranges: Vec<VfRange>) -> Vec<VfRange> {
    ranges.sort_unstable();
    let mut joined: Vec<VfRange> = Vec::new();
    for range in ranges {
        let last = joined
            .last_mut()
            .filter(|last| last.end().saturating_add(1) >= range.start());
        match last {
            Some(last) => *last = last.joined(range),
            None => joined.push(range),
        }
    }
    joined
}

pub(crate) fn intersection(a: &[VfRange], b: &[VfRange]) -> Vec<VfRange> {
    let pairs = a.iter().flat_map(|a| b.iter().map(move |b| (a, b)));
    normalized(pairs.filter_map(|(a, b)| a.common(*b)).collect())
}

/// Returns the ranges as a text such as `0-1,4-5`.
pub(crate) fn range_list(ranges: &[VfRange]) -> String {
    let texts: Vec<String> = ranges.iter().map(ToString::to_string).collect();
    texts.join(",")
}

impl fmt::Display for VfRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.start, self.end)
    }
}

/// A parsed entry of `pfNames`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PfName<'a> {
    /// A name or an alternative name of the physical function. Never empty.
    pub name: &'a str,
    /// The range after `#`. `None` means all virtual functions.
    pub range: Option<VfRange>,
}

/// The reason why an entry of `pfNames` is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum PfNameError {
    #[error("names no PF")]
    NoName,
    #[error("has more than one '#'; a second range is a second entry")]
    ManyHashes,
    #[error("has no range after '#'; for one VF write {name}#{number}-{number}")]
    OneNumber { name: String, number: u32 },
    #[error("must have <first VF>-<last VF> after '#', such as {name}#0-3")]
    NotARange { name: String },
    #[error("has a range whose last VF {end} is before its first {start}")]
    Reversed { start: u32, end: u32 },
}

impl<'a> PfName<'a> {
    /// Parses `ens1f0` or `ens1f0#0-3`. Like the config daemon, it accepts leading zeros and a plus
    /// sign.
    pub(crate) fn parse(text: &'a str) -> Result<Self, PfNameError> {
        let Some((name, rest)) = text.split_once('#') else {
            return if text.is_empty() {
                Err(PfNameError::NoName)
            } else {
                Ok(Self {
                    name: text,
                    range: None,
                })
            };
        };
        if rest.contains('#') {
            return Err(PfNameError::ManyHashes);
        }
        if name.is_empty() {
            return Err(PfNameError::NoName);
        }
        let not_a_range = || PfNameError::NotARange { name: name.into() };
        let Some((start, end)) = rest.split_once('-') else {
            return Err(rest.parse().map_or_else(
                |_| not_a_range(),
                |number| PfNameError::OneNumber {
                    name: name.into(),
                    number,
                },
            ));
        };
        let start: u32 = start.parse().map_err(|_| not_a_range())?;
        let end: u32 = end.parse().map_err(|_| not_a_range())?;
        let range = VfRange::new(start, end).ok_or(PfNameError::Reversed { start, end })?;
        Ok(Self {
            name,
            range: Some(range),
        })
    }
}

/// An entry of a NIC selector that names a NIC, by its index in the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum NicEntry {
    PfName(usize),
    RootDevice(usize),
}

impl NicEntry {
    /// Returns the field path.
    pub fn path(self) -> String {
        match self {
            Self::PfName(i) => format!("spec.nicSelector.pfNames[{i}]"),
            Self::RootDevice(i) => format!("spec.nicSelector.rootDevices[{i}]"),
        }
    }
}

/// The virtual functions that an entry of a policy claims on a NIC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct VfClaim {
    pub range: VfRange,
    pub entry: NicEntry,
}

/// All virtual functions that a policy claims on a NIC, sorted by the first one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VfClaims {
    claims: Vec<VfClaim>,
    /// For each claim, the index of the claim that ends last among this claim and those before it.
    /// With this index, a search stays fast if a hostile policy has thousands of entries.
    ends_last: Vec<usize>,
}

impl FromIterator<VfClaim> for VfClaims {
    fn from_iter<I: IntoIterator<Item = VfClaim>>(claims: I) -> Self {
        let mut claims: Vec<VfClaim> = claims.into_iter().collect();
        claims.sort_unstable();
        let mut last = (0, 0);
        let ends_last = claims
            .iter()
            .enumerate()
            .map(|(index, claim)| {
                if index == 0 || claim.range.end > last.1 {
                    last = (index, claim.range.end);
                }
                last.0
            })
            .collect();
        Self { claims, ends_last }
    }
}

impl VfClaims {
    pub fn iter(&self) -> std::slice::Iter<'_, VfClaim> {
        self.claims.iter()
    }

    /// Returns the claims that overlap `range`.
    pub fn overlapping(&self, range: VfRange) -> impl Iterator<Item = &VfClaim> {
        let candidates = self
            .claims
            .partition_point(|claim| claim.range.start <= range.end);
        (0..candidates)
            .rev()
            .take_while(move |index| {
                self.last_to_end(*index)
                    .is_some_and(|claim| claim.range.end >= range.start)
            })
            .filter_map(|index| self.claims.get(index))
            .filter(move |claim| claim.range.has_overlap(range))
    }

    /// Returns each claim that overlaps an earlier one, as (earlier, later). A claim occurs at most
    /// once as the later one.
    pub(crate) fn overlaps(&self) -> impl Iterator<Item = (&VfClaim, &VfClaim)> {
        let later = self.claims.iter().skip(1).zip(0..);
        later.filter_map(|(later, before)| {
            let earlier = self.last_to_end(before)?;
            let overlap = later.range.has_overlap(earlier.range);
            overlap.then_some((earlier, later))
        })
    }

    /// Returns the claim that ends last among the first claims, up to and including `index`.
    fn last_to_end(&self, index: usize) -> Option<&VfClaim> {
        self.claims.get(*self.ends_last.get(index)?)
    }
}

impl<'a> IntoIterator for &'a VfClaims {
    type Item = &'a VfClaim;
    type IntoIter = std::slice::Iter<'a, VfClaim>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn range(start: u32, end: u32) -> VfRange {
        VfRange::new(start, end).unwrap()
    }

    fn range_vec(list: &[(u32, u32)]) -> Vec<VfRange> {
        list.iter()
            .filter_map(|(start, end)| VfRange::new(*start, *end))
            .collect()
    }

    #[test]
    fn neighboring_ranges_are_joined() {
        assert_eq!(
            normalized(range_vec(&[(4, 5), (0, 1), (2, 3), (8, 9), (9, 12)])),
            range_vec(&[(0, 5), (8, 12)])
        );
        assert_eq!(
            intersection(&range_vec(&[(0, 7)]), &range_vec(&[(2, 3), (6, 9)])),
            range_vec(&[(2, 3), (6, 7)])
        );
        assert_eq!(range_list(&range_vec(&[(0, 1), (4, 4)])), "0-1,4-4");
    }

    #[test]
    fn pf_names_have_an_optional_range() {
        for (text, name, expected) in [
            ("ens1f0", "ens1f0", None),
            ("ens1f0#0-3", "ens1f0", Some((0, 3))),
            ("ens1f0#2-2", "ens1f0", Some((2, 2))),
            ("ens1f0#00-03", "ens1f0", Some((0, 3))),
            ("ens1f0#+0-+3", "ens1f0", Some((0, 3))),
            ("enp59s0f0np0", "enp59s0f0np0", None),
            ("a b", "a b", None),
        ] {
            let parsed = PfName::parse(text).unwrap();
            assert_eq!(parsed.name, name, "{text}");
            assert_eq!(parsed.range.map(|r| (r.start, r.end)), expected, "{text}");
        }
    }

    #[test]
    fn errors_explain_the_format_of_pf_names() {
        for (text, says) in [
            ("", "names no PF"),
            ("#0-1", "names no PF"),
            ("e#0-1#2-3", "more than one '#'"),
            ("##", "more than one '#'"),
            ("e#", "such as e#0-3"),
            ("e#-", "such as e#0-3"),
            ("e#3", "for one VF write e#3-3"),
            ("e#a-2", "such as e#0-3"),
            ("e#0-b", "such as e#0-3"),
            ("e#-2", "such as e#0-3"),
            ("e#1-", "such as e#0-3"),
            ("e#0--1", "such as e#0-3"),
            ("e#0-1-2", "such as e#0-3"),
            ("e# 0-1", "such as e#0-3"),
            ("e#0-1 ", "such as e#0-3"),
            ("e#0-1_0", "such as e#0-3"),
            ("e#0-99999999999999999999", "such as e#0-3"),
            ("e#3-1", "last VF 1 is before its first 3"),
        ] {
            let error = PfName::parse(text).unwrap_err().to_string();
            assert!(error.contains(says), "{text}: {error}");
        }
    }

    #[test]
    fn an_entry_without_a_range_claims_every_vf() {
        assert_eq!(VfRange::whole(8), Some(range(0, 7)));
        assert_eq!(VfRange::whole(1), Some(range(0, 0)));
        assert_eq!(VfRange::whole(0), None);
    }

    prop_compose! {
        fn any_range()(start in 0u32..40, length in 0u32..8) -> VfRange {
            range(start, start + length)
        }
    }

    proptest! {
        #[test]
        fn parsing_never_panics_and_keeps_the_name(text in ".{0,20}") {
            if let Ok(parsed) = PfName::parse(&text) {
                prop_assert!(!parsed.name.is_empty() && text.starts_with(parsed.name));
            }
        }

        #[test]
        fn overlap_is_symmetric_and_means_a_common_vf(a in any_range(), b in any_range()) {
            let common = (0..60).any(|vf| a.start <= vf && vf <= a.end && b.start <= vf && vf <= b.end);
            prop_assert_eq!(a.has_overlap(b), common);
            prop_assert_eq!(b.has_overlap(a), common);
        }

        #[test]
        fn searches_find_the_same_overlaps_as_a_comparison_of_all_pairs(ranges in prop::collection::vec(any_range(), 0..12), asked in any_range()) {
            let claims: VfClaims = ranges.iter().enumerate()
                .map(|(i, range)| VfClaim { range: *range, entry: NicEntry::PfName(i) })
                .collect();
            let mut found: Vec<VfClaim> = claims.overlapping(asked).copied().collect();
            found.sort_unstable();
            let expected: Vec<VfClaim> = claims.iter().filter(|c| c.range.has_overlap(asked)).copied().collect();
            prop_assert_eq!(found, expected);

            let overlap = ranges.iter().enumerate()
                .any(|(i, a)| ranges.iter().skip(i + 1).any(|b| a.has_overlap(*b)));
            prop_assert_eq!(claims.overlaps().next().is_some(), overlap);
            for (a, b) in claims.overlaps() {
                prop_assert!(a.range.has_overlap(b.range) && a.entry != b.entry);
            }
        }
    }
}
