//! `preflight`, `nics`, `generate` and `vfs`.
