//! Hashes that replace a value which is only compared, so that the value needs no memory.

use std::{
    hash::{BuildHasher, Hash, RandomState},
    sync::LazyLock,
};

/// The key is random in each process, so that nobody can search for two texts with the same fingerprint.
static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);

/// Returns the fingerprint of a value. It is valid only in this process.
pub fn fingerprint(value: impl Hash) -> u64 {
    HASHER.hash_one(value)
}
