//! The certificates that this replica serves. It reads them from Secrets, and replaces them without
//! closing a connection.
//!
//! Each Service has a [`slot::CertificateSlot`], which chooses the certificate. The listener reads
//! a table that is replaced atomically, so the next handshake uses the new certificate. If a Secret
//! contains an unusable certificate, the old one stays in use, and [`ServingStore::status`] says
//! why and when the old one expires.

pub(crate) mod slot;

use std::{collections::HashMap, fmt, sync::Arc, time::Duration};

use arc_swap::ArcSwap;
use futures::future::join_all;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Secret;
use parking_lot::Mutex;
use rustls::{
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};
use tokio::{sync::watch, time::sleep};

use self::slot::CertificateSlot;
pub(crate) use self::slot::ServingStatus;
use super::{
    SecretData,
    bundle::Bundle,
    key::CertificateWithKey,
    names::{ServiceName, TlsEndpoint},
};
use crate::{base::time, caches::Caches};

/// The interval between two checks of the certificates, because they become valid, expire, or stay
/// unusable.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// The serving certificates of this replica.
pub(crate) struct ServingStore {
    slots: Mutex<Vec<CertificateSlot>>,
    table: ArcSwap<CertificateTable>,
    changed: watch::Sender<u64>,
}

/// The certificates by DNS name, in lower case.
#[derive(Default)]
struct CertificateTable {
    by_name: HashMap<String, Option<Arc<CertifiedKey>>>,
    first: Option<Arc<CertifiedKey>>,
}

impl ServingStore {
    /// Creates a store for these Services.
    pub(crate) fn new(endpoints: impl IntoIterator<Item = TlsEndpoint>) -> Self {
        let slots = endpoints.into_iter().map(CertificateSlot::new);
        Self {
            slots: Mutex::new(slots.collect()),
            table: ArcSwap::default(),
            changed: watch::Sender::new(0),
        }
    }

    /// Sets the data of the Secret `name`. `None` means that there is no Secret.
    pub(crate) fn update_secret(&self, name: &str, data: Option<&SecretData>, now: Timestamp) {
        self.change(now, |slot| {
            if slot.endpoint().secret == name {
                slot.set_secret(data);
            }
        });
    }

    /// Sets the bundles that must each verify the certificate of `service`.
    pub(crate) fn update_live_bundles(
        &self,
        service: &ServiceName,
        live: &[Bundle],
        now: Timestamp,
    ) {
        self.change(now, |slot| {
            if slot.endpoint().service == *service {
                slot.set_live_bundles(live.to_vec());
            }
        });
    }

    /// Returns true if the certificate of `service` is missing or unusable.
    pub(crate) fn is_broken(&self, service: &ServiceName) -> bool {
        let slots = self.slots.lock();
        let mut slots = slots.iter();
        slots.any(|slot| slot.endpoint().service == *service && slot.is_broken())
    }

    /// Follows the serving Secrets until dropped. If the API server does not answer, the
    /// certificates stay in use.
    pub(crate) async fn follow_secrets(&self, caches: &Caches) {
        let mut names: Vec<String> = self.endpoints().into_iter().map(|one| one.secret).collect();
        names.sort();
        names.dedup();
        let secrets = join_all(names.iter().map(|name| async move {
            let secret = caches.secret(name);
            let update = |secret: Option<&Secret>| {
                let data = secret.map(|secret| secret.data.clone().unwrap_or_default());
                self.update_secret(name, data.as_ref(), time::now());
            };
            secret.follow(caches.namespace(), name, update).await;
        }));
        let dates = async {
            loop {
                sleep(CHECK_INTERVAL).await;
                self.recheck(time::now());
            }
        };
        tokio::join!(secrets, dates);
    }

    /// Checks the dates again.
    pub(crate) fn recheck(&self, now: Timestamp) {
        self.change(now, |_| {});
    }

    /// The status of each Service.
    pub(crate) fn status(&self) -> Vec<ServingStatus> {
        self.slots
            .lock()
            .iter()
            .map(CertificateSlot::status)
            .collect()
    }

    /// The certificate in use for `service`.
    pub(crate) fn certificate(&self, service: &ServiceName) -> Option<CertificateWithKey> {
        let slots = self.slots.lock();
        let slot = slots
            .iter()
            .find(|slot| slot.endpoint().service == *service)?;
        slot.current().cloned()
    }

    /// Returns whether every Secret was read.
    pub(crate) fn is_filled(&self) -> bool {
        self.slots.lock().iter().all(CertificateSlot::is_filled)
    }

    /// The Services and their Secrets.
    pub(crate) fn endpoints(&self) -> Vec<TlsEndpoint> {
        let slots = self.slots.lock();
        slots.iter().map(|slot| slot.endpoint().clone()).collect()
    }

    /// Returns a receiver that is notified when every Secret has been read, and when a certificate
    /// or its status changes.
    pub(crate) fn changes(&self) -> watch::Receiver<u64> {
        self.changed.subscribe()
    }

    /// The certificate for the name in SNI. For an unknown name, it is the first certificate.
    pub(crate) fn pick(&self, name: Option<&str>) -> Option<Arc<CertifiedKey>> {
        let table = self.table.load();
        match name.and_then(|name| table.by_name.get(&name.to_ascii_lowercase())) {
            Some(known) => known.clone(),
            None => table.first.clone(),
        }
    }

    fn change(&self, now: Timestamp, mut edit: impl FnMut(&mut CertificateSlot)) {
        let mut slots = self.slots.lock();
        let was_filled = slots.iter().all(CertificateSlot::is_filled);
        let mut has_changed = false;
        for slot in slots.iter_mut() {
            edit(slot);
            has_changed |= slot.choose_again(now);
        }
        has_changed |= !was_filled && slots.iter().all(CertificateSlot::is_filled);
        if has_changed {
            self.table.store(Arc::new(CertificateTable::of(&slots)));
            self.changed.send_modify(|count| *count += 1);
        }
    }
}

impl CertificateTable {
    fn of(slots: &[CertificateSlot]) -> Self {
        let mut table = Self::default();
        for slot in slots {
            let certified = slot.current().map(|one| Arc::clone(one.certified_key()));
            for name in slot.endpoint().service.dns_names() {
                table
                    .by_name
                    .insert(name.to_ascii_lowercase(), certified.clone());
            }
            table.first = table.first.or(certified);
        }
        table
    }
}

impl ResolvesServerCert for ServingStore {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        self.pick(hello.server_name())
    }
}

impl fmt::Debug for ServingStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ServingStore").field(&self.status()).finish()
    }
}

#[cfg(test)]
mod tests;
