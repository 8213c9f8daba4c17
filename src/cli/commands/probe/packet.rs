//! The UDP packets of a test. A size is that of the whole IP packet, so that it can be compared
//! with an MTU.

/// The size of a packet that every path carries.
pub(super) const SMALL: u32 = 100;
/// The size of the largest IPv4 packet.
pub(super) const LARGEST: u32 = 65_535;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PacketKind {
    Request = 1,
    Answer = 2,
    /// The sender has finished.
    End = 3,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Packet {
    pub(super) kind: PacketKind,
    pub(super) test_id: u64,
    pub(super) request_size: u32,
    pub(super) answer_size: u32,
    /// In an answer, the MTU of the responder.
    pub(super) mtu: u32,
}

/// Returns the UDP port of the responder. The ports are below those that Linux assigns by itself.
pub(super) fn port(test_id: u64) -> u16 {
    20_000 + u16::try_from(test_id % 10_000).unwrap_or_default()
}

impl Packet {
    /// Returns the UDP payload, with zeros up to the size of the packet.
    pub(super) fn encode(self, is_ipv6: bool) -> Vec<u8> {
        let mut payload = vec![self.kind as u8];
        payload.extend(self.test_id.to_be_bytes());
        for number in [self.request_size, self.answer_size, self.mtu] {
            payload.extend(number.to_be_bytes());
        }
        payload.resize(self.payload_length(is_ipv6), 0);
        payload
    }

    /// Returns `None` for a packet of another program or test, and for a truncated one.
    pub(super) fn decode(payload: &[u8], test_id: u64, is_ipv6: bool) -> Option<Self> {
        let number = |at: usize| Some(u32::from_be_bytes(*payload.get(at..)?.first_chunk()?));
        let mut kinds = [PacketKind::Request, PacketKind::Answer, PacketKind::End].into_iter();
        let packet = Self {
            kind: kinds.find(|kind| payload.first() == Some(&(*kind as u8)))?,
            test_id: u64::from_be_bytes(*payload.get(1..)?.first_chunk()?),
            request_size: number(9)?,
            answer_size: number(13)?,
            mtu: number(17)?,
        };
        let is_whole = payload.len() == packet.payload_length(is_ipv6);
        (packet.test_id == test_id && is_whole).then_some(packet)
    }

    fn payload_length(self, is_ipv6: bool) -> usize {
        let size = match self.kind {
            PacketKind::Answer => self.answer_size,
            PacketKind::Request | PacketKind::End => self.request_size,
        };
        let headers = if is_ipv6 { 40 + 8 } else { 20 + 8 };
        (size.clamp(SMALL, LARGEST) - headers) as usize
    }
}
