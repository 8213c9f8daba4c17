//! Finds the end of a nested JSON value. A search byte by byte would take longer than the rest of
//! an admission decision.
//!
//! The search handles blocks of 64 bytes. For each block, masks with one bit per byte show the
//! quotes, backslashes and brackets. A few shifts of the masks then show which brackets are inside
//! strings.

use wide::u8x16;

/// The bytes of a block.
const BLOCK: usize = 64;
/// The bytes that one instruction compares.
const LANES: usize = 16;
/// The only bit in which `[` and `]` differ from `{` and `}`.
const BRACE_BIT: u8 = b'{' ^ b'[';

/// Returns the length of the value at the start of `bytes`, which starts with an opening bracket.
/// Returns `None` if the closing bracket is missing.
pub(super) fn nested_length(bytes: &[u8]) -> Option<usize> {
    let mut search = EndSearch::default();
    let (blocks, rest) = bytes.as_chunks::<BLOCK>();
    for (index, block) in blocks.iter().enumerate() {
        if let Some(end) = search.scan_block(block) {
            return Some(index * BLOCK + end);
        }
    }
    let mut last = [b' '; BLOCK];
    last.get_mut(..rest.len())?.copy_from_slice(rest);
    search
        .scan_block(&last)
        .map(|end| blocks.len() * BLOCK + end)
}

/// The positions of the important characters in a block, with one bit per byte. The lowest bit is
/// the first byte.
#[derive(Default)]
struct BlockMasks {
    quotes: u64,
    backslashes: u64,
    opening: u64,
    closing: u64,
}

impl BlockMasks {
    fn new(block: &[u8; BLOCK]) -> Self {
        let mut masks = Self::default();
        let (parts, _) = block.as_chunks::<LANES>();
        for (index, part) in parts.iter().enumerate() {
            let part = u8x16::from_array(*part);
            let braces = part | u8x16::splat(BRACE_BIT);
            let at = |of: u8x16, byte: u8| {
                let equal = of.simd_eq(u8x16::splat(byte));
                u64::from(equal.to_bitmask()) << (index * LANES)
            };
            masks.quotes |= at(part, b'"');
            masks.backslashes |= at(part, b'\\');
            masks.opening |= at(braces, b'{');
            masks.closing |= at(braces, b'}');
        }
        masks
    }
}

/// The state of the search between two blocks.
#[derive(Default)]
struct EndSearch {
    depth: u32,
    /// All bits are set if the block starts inside a string.
    in_string: u64,
    /// The lowest bit is set if a backslash escapes the first byte.
    escaped: u64,
}

impl EndSearch {
    /// Scans a block. Returns the length up to the closing bracket of the value, if the bracket is
    /// in this block.
    fn scan_block(&mut self, block: &[u8; BLOCK]) -> Option<usize> {
        let masks = BlockMasks::new(block);
        let escaped = self.escaped(masks.backslashes);
        let strings = inside_strings(masks.quotes & !escaped) ^ self.in_string;
        self.in_string = if strings >> 63 == 1 { u64::MAX } else { 0 };
        let opening = masks.opening & !strings;
        let closing = masks.closing & !strings;
        if closing.count_ones() < self.depth {
            self.depth = self.depth + opening.count_ones() - closing.count_ones();
            return None;
        }
        let mut brackets = opening | closing;
        while brackets != 0 {
            let bracket = brackets.isolate_lowest_one();
            brackets ^= bracket;
            if opening & bracket != 0 {
                self.depth += 1;
                continue;
            }
            self.depth -= 1;
            if self.depth == 0 {
                return Some(bracket.trailing_zeros() as usize + 1);
            }
        }
        None
    }

    /// Returns the bytes that a backslash escapes.
    fn escaped(&mut self, backslashes: u64) -> u64 {
        let mut escaped = std::mem::take(&mut self.escaped);
        let mut rest = backslashes & !escaped;
        while rest != 0 {
            let backslash = rest.isolate_lowest_one();
            escaped |= backslash << 1;
            self.escaped = backslash >> 63;
            rest &= !(backslash | backslash << 1);
        }
        escaped
    }
}

/// Returns the bytes inside strings: from each opening quote to the byte before the closing quote.
const fn inside_strings(quotes: u64) -> u64 {
    let mut mask = quotes;
    mask ^= mask << 1;
    mask ^= mask << 2;
    mask ^= mask << 4;
    mask ^= mask << 8;
    mask ^= mask << 16;
    mask ^ (mask << 32)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Searches byte by byte.
    fn model(bytes: &[u8]) -> Option<usize> {
        let mut depth = 0_u32;
        let mut in_string = false;
        let mut escaped = false;
        for (index, byte) in bytes.iter().enumerate() {
            let is_escaped = std::mem::take(&mut escaped);
            match byte {
                b'\\' => escaped = !is_escaped,
                b'"' if !is_escaped => in_string = !in_string,
                b'{' | b'[' if !in_string => depth += 1,
                b'}' | b']' if !in_string => {
                    depth -= 1;
                    if depth == 0 {
                        return Some(index + 1);
                    }
                }
                _ => {}
            }
        }
        None
    }

    #[test]
    fn the_end_is_found_at_all_positions_in_a_block() {
        for padding in 0..200 {
            for inner in [
                r#""}""#,
                r#""\"}""#,
                r#""\\""#,
                r#"{"\\\"]":[]}"#,
                "[[[[]]]]",
            ] {
                let text = format!("[{}{inner}]]", " ".repeat(padding));
                assert_eq!(
                    nested_length(text.as_bytes()),
                    Some(padding + inner.len() + 2),
                    "{text}"
                );
            }
        }
    }

    #[test]
    fn a_missing_end_is_not_found() {
        for text in [
            "[",
            "{\"}",
            "[\"]\\\"",
            &"[".repeat(1000),
            &format!("[{}", "[]".repeat(1000)),
        ] {
            assert_eq!(nested_length(text.as_bytes()), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn the_result_for_json_equals_that_of_the_model(text in r#"[{}\[\]",:\\a\nz1 ]{0,300}"#) {
            let text = format!("{{{text}");
            prop_assert_eq!(nested_length(text.as_bytes()), model(text.as_bytes()));
        }

        #[test]
        fn the_result_for_any_bytes_equals_that_of_the_model(bytes in prop::collection::vec(any::<u8>(), 0..300)) {
            let bytes = [&b"["[..], &bytes].concat();
            prop_assert_eq!(nested_length(&bytes), model(&bytes));
        }
    }
}
