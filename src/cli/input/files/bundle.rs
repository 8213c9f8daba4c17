//! Finds the dump of the cluster in a support bundle, which is a tar archive with gzip.

use std::io::Read;

use anyhow::{Context, Result, bail, ensure};
use flate2::read::MultiGzDecoder;

/// The first bytes of each gzip file. No text begins with them.
pub(super) const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];
/// The entry with the objects of the cluster.
pub(crate) const CLUSTER_STATE: &str = "sriov-support/cluster-state.json";
/// The most unpacked bytes before that entry, because skipping them takes time.
const MAX_SKIPPED: u64 = 4096 << 20;

/// Passes the unpacked dump and its size to `read`. Nothing is written to the disk.
pub(super) fn read_dump<T>(
    input: impl Read,
    name: &str,
    read: impl FnOnce(&mut dyn Read, u64) -> Result<T>,
) -> Result<T> {
    let failed = || format!("failed to unpack the support bundle {name}");
    let mut archive = tar::Archive::new(MultiGzDecoder::new(input));
    // Without `raw`, the library reads extended headers of any size into memory.
    for entry in archive.entries().with_context(failed)?.raw(true) {
        let mut entry = entry.with_context(failed)?;
        let size = entry.size();
        let path = entry.path_bytes().into_owned();
        if path.strip_prefix(b"./").unwrap_or(&path) == CLUSTER_STATE.as_bytes() {
            return read(&mut entry, size);
        }
        ensure!(
            entry.raw_file_position().saturating_add(size) <= MAX_SKIPPED,
            "{name} has more than {} MiB before {CLUSTER_STATE}, which is the limit",
            MAX_SKIPPED >> 20
        );
    }
    bail!("{name} is not a support bundle, because it has no entry {CLUSTER_STATE}")
}
