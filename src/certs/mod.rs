//! Certificates: the operator's CA, serving certificates, bundles and rotation.
//!
//! Every serving certificate comes from a Secret. The certificate modes (see [`crate::settings`])
//! differ in who writes it.
//!
//! ```text
//! leader   Secrets, live caBundles -> rotation::plan -> secrets -> Secrets, the bundle to publish
//! replica  Secrets, live caBundles -> serving::ServingStore -> TLS handshake
//! ```
//!
//! [`serving_certificate`] is the only place that decides if the API server accepts a certificate.
//! [`secrets`], [`published`], [`serving`], [`webhook_call`] and `dry_run` use the network or
//! the caches. The other modules are pure, and their callers pass the time.

pub(crate) mod bundle;
pub(crate) mod ca;
pub(crate) mod certificate;
pub(crate) mod dry_run;
pub(crate) mod entries;
pub(crate) mod key;
pub(crate) mod lifetimes;
pub(crate) mod names;
pub(crate) mod published;
pub(crate) mod rotation;
pub(crate) mod secrets;
pub(crate) mod serving;
pub(crate) mod serving_certificate;
pub(crate) mod signatures;
pub(crate) mod webhook_call;

use std::collections::BTreeMap;

use k8s_openapi::ByteString;

/// The data of a Secret.
pub(crate) type SecretData = BTreeMap<String, ByteString>;
