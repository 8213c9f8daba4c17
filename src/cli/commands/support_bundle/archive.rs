//! Writes a tar archive with gzip.

use std::io::{self, Read, Write};

use flate2::{
    Compression,
    read::DeflateDecoder,
    write::{DeflateEncoder, GzEncoder},
};
use jiff::Timestamp;
use serde_json::Value;

/// The directory that contains all entries.
const ROOT: &str = "sriov-support";

pub(super) struct BundleArchive<W: Write> {
    tar: tar::Builder<GzEncoder<W>>,
    time: Timestamp,
    /// The names of the entries, without [`ROOT`].
    pub(super) entries: Vec<String>,
}

impl<W: Write> BundleArchive<W> {
    pub(super) fn new(out: W, time: Timestamp) -> Self {
        Self {
            tar: tar::Builder::new(GzEncoder::new(out, Compression::default())),
            time,
            entries: Vec::new(),
        }
    }

    pub(super) fn add_text(&mut self, name: &str, text: &str) -> io::Result<()> {
        self.add(name, text.len() as u64, text.as_bytes())
    }

    pub(super) fn add_list(&mut self, name: &str, mut list: ObjectList) -> io::Result<()> {
        list.write(b"\n]}\n");
        list.result?;
        let packed = list.packed.finish()?;
        self.add(name, list.size, DeflateDecoder::new(packed.as_slice()))
    }

    fn add(&mut self, name: &str, size: u64, content: impl Read) -> io::Result<()> {
        let mut header = tar::Header::new_gnu();
        header.set_size(size);
        header.set_mode(0o644);
        header.set_mtime(self.time.as_second().unsigned_abs());
        self.entries.push(name.to_owned());
        self.tar
            .append_data(&mut header, format!("{ROOT}/{name}"), content)
    }

    pub(super) fn finish(self) -> io::Result<()> {
        self.tar.into_inner()?.finish()?.flush()
    }
}

/// A JSON object of the kind `List`, with one item on each line.
///
/// tar needs the size of an entry before its content. The list stays compressed until then, because
/// that of 5,000 nodes is large.
pub(super) struct ObjectList {
    packed: DeflateEncoder<Vec<u8>>,
    size: u64,
    is_empty: bool,
    /// The first error.
    result: io::Result<()>,
}

impl ObjectList {
    pub(super) fn new() -> Self {
        let mut list = Self {
            packed: DeflateEncoder::new(Vec::new(), Compression::fast()),
            size: 0,
            is_empty: true,
            result: Ok(()),
        };
        list.write(br#"{"apiVersion":"v1","kind":"List","items":["#);
        list
    }

    pub(super) fn push(&mut self, object: &Value) {
        let separator = if self.is_empty { "" } else { "," };
        self.write(format!("{separator}\n{object}").as_bytes());
        self.is_empty = false;
    }

    fn write(&mut self, bytes: &[u8]) {
        self.size += bytes.len() as u64;
        if self.result.is_ok() {
            self.result = self.packed.write_all(bytes);
        }
    }
}
