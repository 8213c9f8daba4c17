//! The number of VFs that a node has offered of each resource. A condition of the node state stores
//! it, so that the next leader and the commands see a loss too.

use std::fmt;

use jiff::Timestamp;

use crate::base::names::check_resource_name;

/// The type of the condition. Its message has the form `node 1a2b3c4d; fast 4 5e6f7a8b`, and a time
/// follows each resource that has a loss.
pub(crate) const OFFERED: &str = "Offered";
/// The word after the time of a loss that began during a trial.
const TRIAL: &str = "trial";
/// The most resources that are read, because a compromised node can write thousands.
const MAX_RESOURCES: usize = 128;

/// The offers of one Node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct OfferRecord {
    /// The hash of the uid of the Node.
    pub(crate) node: u32,
    pub(crate) offers: Box<[Offer]>,
}

/// The offer of one resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Offer {
    pub(crate) resource: Box<str>,
    /// The most VFs that the node has offered with these settings.
    pub(crate) vfs: u32,
    /// The hash of the settings.
    pub(crate) settings: u32,
    /// The time since which the node offers fewer VFs.
    pub(crate) lost_since: Option<Timestamp>,
    /// The loss began while the node was a canary, and the node still is one.
    pub(crate) is_lost_in_trial: bool,
}

/// Reads a hash. A shorter one is the end of a message that was too long.
fn parse_hash(text: &str) -> Option<u32> {
    u32::from_str_radix(text, 16)
        .ok()
        .filter(|_| text.len() == 8)
}

impl Offer {
    fn parse(text: &str) -> Option<Self> {
        let mut words = text.split(' ');
        let resource = words.next()?;
        check_resource_name(resource).ok()?;
        Some(Self {
            resource: resource.into(),
            vfs: words.next()?.parse().ok()?,
            settings: parse_hash(words.next()?)?,
            lost_since: words.next().and_then(|time| time.parse().ok()),
            is_lost_in_trial: words.next() == Some(TRIAL),
        })
    }
}

impl OfferRecord {
    /// Reads the message of the condition, without its malformed entries.
    pub(crate) fn parse(message: &str) -> Option<Self> {
        let mut entries = message.split("; ");
        let node = parse_hash(entries.next()?.strip_prefix("node ")?)?;
        let offers = entries
            .take(MAX_RESOURCES)
            .filter_map(Offer::parse)
            .collect();
        Some(Self { node, offers })
    }
}

impl fmt::Display for OfferRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node {:08x}", self.node)?;
        for offer in &self.offers {
            write!(
                f,
                "; {} {} {:08x}",
                offer.resource, offer.vfs, offer.settings
            )?;
            if let Some(since) = offer.lost_since {
                write!(f, " {since}")?;
                if offer.is_lost_in_trial {
                    write!(f, " {TRIAL}")?;
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STORED: &str =
        "node 0000002a; fast 4 000000ff; dpdk 8 12345678 2030-01-07T00:00:00Z trial";

    #[test]
    fn the_stored_format_stays_readable() {
        let record = OfferRecord::parse(STORED).unwrap();
        assert_eq!(record.node, 42);
        let fast = &record.offers[0];
        assert_eq!((&*fast.resource, fast.vfs, fast.settings), ("fast", 4, 255));
        assert!(fast.lost_since.is_none() && record.offers[1].lost_since.is_some());
        assert_eq!(record.to_string(), STORED);
    }

    #[test]
    fn a_message_that_is_cut_or_forged_gives_no_wrong_entry() {
        let whole = OfferRecord::parse(STORED).unwrap();
        let facts = |offer: &Offer| (offer.resource.clone(), offer.vfs, offer.settings);
        for end in 0..STORED.len() {
            let cut = OfferRecord::parse(&STORED[..end]).unwrap_or_default();
            for (read, written) in cut.offers.iter().zip(&whole.offers) {
                assert_eq!(facts(read), facts(written), "{end}");
            }
        }
        let forged = OfferRecord::parse("node 0000002a; \u{1b}[2J 4 000000ff").unwrap();
        assert!(forged.offers.is_empty());
    }
}
