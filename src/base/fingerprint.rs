//! Hashes that replace a value which is only compared, so that the value needs no memory.

use std::{
    hash::{BuildHasher, Hash, RandomState},
    sync::LazyLock,
};

/// The key is random in each process, so that nobody can search for two texts with the same
/// fingerprint.
static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);

/// Returns the fingerprint of a value. It is valid only in this process.
pub(crate) fn fingerprint(value: impl Hash) -> u64 {
    HASHER.hash_one(value)
}

/// Returns a hash that is the same in each process and release (FNV-1a), for names of stored
/// objects.
pub(crate) fn stable_hash(text: &str) -> u32 {
    text.bytes().fold(0x811c_9dc5, |hash, byte| {
        (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193)
    })
}

/// Returns the [`stable_hash`] of the JSON of a value.
pub(crate) fn stable_hash_of(value: &impl serde::Serialize) -> u32 {
    stable_hash(&serde_json::to_string(value).unwrap_or_default())
}
