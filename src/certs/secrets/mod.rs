//! Writes the Secrets of the self-signed mode as [`super::rotation`] decides. Only the leader does
//! this.
//!
//! A reconcile looks at the CA Secret and the serving Secrets in the caches, plans, writes the CA
//! Secret, and then writes the serving Secrets. A write fails if the Secret has changed since, and
//! the reconcile then starts again. The operator never changes Secrets that others manage. For the
//! other modes, see [`SecretReconciler::release_to_issuer`].

mod new_issuer;
mod object;
pub(crate) mod prospect;
pub(crate) mod removal;
mod report;

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use futures::future::{join_all, try_join_all};
use jiff::Timestamp;
use k8s_openapi::{
    ByteString, api::core::v1::Secret, apimachinery::pkg::apis::meta::v1::OwnerReference,
};
use kube::{
    Api, Client,
    api::{Patch, PatchParams},
};
use tracing::info;

use super::{
    bundle::Bundle,
    certificate::Certificate,
    names::TlsEndpoint,
    rotation::{
        CaChange, RotationInput, RotationPlan, plan,
        serving_secret::{SecretAction, ServingSecret},
        state::{ALL_KEYS, CaState},
    },
    serving_certificate::CA_CRT,
};
use crate::{
    api::{CA_SECRET, FIELD_MANAGER},
    base::{object::Cached, time::span},
    caches::Caches,
    k8s::{
        apply::{patch_params, post_params},
        cache::Cache,
        call::{CallError, call},
    },
    settings::Lifetimes,
};

pub(crate) use new_issuer::NewIssuer;
use object::is_owned_by;
use report::ATTEMPTS;
pub(crate) use report::{CertificateChange, SecretError, SecretInput, SecretOutcome};

/// Reconciles the Secrets with the CA and the serving certificates.
pub(crate) struct SecretReconciler {
    api: Api<Secret>,
    namespace: String,
    lifetimes: Lifetimes,
    /// The cache of each Secret, by name.
    secrets: BTreeMap<String, Cache<Secret>>,
    /// True if the caches may lack a write of the previous leader, or a write that got no answer.
    is_outdated: AtomicBool,
}

type StoredSecret = Arc<Cached<Secret>>;

impl SecretReconciler {
    /// Creates a reconciler for the CA Secret and the serving Secrets with these names.
    pub(crate) fn new<'a>(
        client: Client,
        caches: &Caches,
        names: impl IntoIterator<Item = &'a str>,
        lifetimes: Lifetimes,
    ) -> Self {
        let names = names.into_iter().chain([CA_SECRET]);
        Self {
            api: Api::namespaced(client, caches.namespace()),
            namespace: caches.namespace().to_owned(),
            lifetimes,
            secrets: names
                .map(|name| (name.to_owned(), caches.secret(name)))
                .collect(),
            is_outdated: AtomicBool::new(true),
        }
    }

    /// Calls `on_change` after each change of a Secret, until dropped.
    pub(crate) async fn follow(&self, on_change: impl Fn() + Sync) {
        let on_change = &on_change;
        let follow = self.secrets.values().map(|secret| {
            let mut changes = secret.changes();
            async move {
                while changes.changed().await.is_ok() {
                    on_change();
                }
            }
        });
        join_all(follow).await;
    }

    /// Brings the Secrets up to date, and returns the bundle to publish. The process can end at any
    /// point, and two replicas can do this at the same time. Without a change, this sends no
    /// request.
    ///
    /// # Errors
    /// If the CA Secret cannot be read or written. The errors of single serving Secrets are in
    /// [`SecretOutcome::errors`].
    pub(crate) async fn reconcile(
        &self,
        input: SecretInput<'_>,
    ) -> Result<SecretOutcome, SecretError> {
        let mut changes = Vec::new();
        for _ in 0..ATTEMPTS {
            match self.attempt(input, &mut changes).await {
                Err(error) if error.is_conflict() => {}
                result => return result,
            }
        }
        Err(SecretError::Contended {
            namespace: self.namespace.clone(),
        })
    }

    async fn attempt(
        &self,
        input: SecretInput<'_>,
        changes: &mut Vec<CertificateChange>,
    ) -> Result<SecretOutcome, SecretError> {
        let SecretInput { now, owner, .. } = input;
        self.refresh().await?;
        let ca = self.secret(CA_SECRET);
        if ca.as_ref().is_some_and(|ca| !is_owned_by(ca, owner)) {
            return Err(SecretError::CaOfOthers {
                namespace: self.namespace.clone(),
            });
        }
        let serving: Vec<ServingView<'_>> = input
            .endpoints
            .iter()
            .map(|endpoint| ServingView {
                endpoint,
                secret: self.secret(&endpoint.secret),
            })
            .collect();

        let (state, damage) = CaState::decode(&object::data(ca.as_deref()));
        let mut managed = Vec::new();
        let mut errors = Vec::new();
        for one in &serving {
            match one.check_ownership(owner) {
                Ok(()) => managed.push(one),
                Err(error) => errors.push(error),
            }
        }
        let secrets: Vec<ServingSecret> = managed.iter().map(|one| one.rotation_input()).collect();
        let planned = plan(RotationInput {
            now,
            lifetimes: self.lifetimes,
            state,
            secrets: &secrets,
            live: input.live,
        })?;
        self.write_ca(input, ca.as_deref(), &planned).await?;
        let repaired = damage.into_iter().map(|what| CaChange::Repaired { what });
        for change in repaired.chain(planned.changes.iter().cloned()) {
            info!(%change, "changed the CA");
            changes.push(CertificateChange::Ca(change));
        }

        for (one, action) in managed.iter().zip(&planned.actions) {
            match self.write_serving(input, &planned, one, action).await {
                Ok(issued) => changes.extend(issued),
                Err(error) if error.is_conflict() => return Err(error),
                Err(error) => errors.push(error),
            }
        }
        let mut bundle = planned.bundle.clone();
        bundle.extend(serving.iter().flat_map(|one| one.cas_of_cert_manager(now)));
        let current = planned.state.current.as_ref();
        Ok(SecretOutcome {
            phase: planned.phase(),
            check_again_in: span(now, planned.check_at),
            ca_validity: current.map(|current| current.certificate().validity()),
            bundle,
            changes: std::mem::take(changes),
            errors,
        })
    }

    async fn write_ca(
        &self,
        input: SecretInput<'_>,
        live: Option<&Cached<Secret>>,
        planned: &RotationPlan,
    ) -> Result<(), SecretError> {
        let wanted = object::ca_secret(&self.namespace, input.owner, planned.state.encode());
        match live {
            Some(live) if object::is_as_wanted(live, &wanted, &ALL_KEYS) => return Ok(()),
            Some(live) if !object::must_be_recreated(live, &wanted) => {
                let patch = Patch::Merge(object::ca_patch(live, &wanted));
                let params = patch_params();
                let request = self.api.patch(CA_SECRET, &params, &patch);
                return self.write("patch", CA_SECRET, request).await;
            }
            Some(live) => self.delete(live).await?,
            None => {}
        }
        let params = post_params();
        let request = self.api.create(&params, &wanted);
        self.write("create", CA_SECRET, request).await
    }

    async fn write_serving(
        &self,
        input: SecretInput<'_>,
        planned: &RotationPlan,
        serving: &ServingView<'_>,
        action: &SecretAction,
    ) -> Result<Option<CertificateChange>, SecretError> {
        let TlsEndpoint { service, secret } = serving.endpoint;
        let live = serving.secret.as_deref();
        let (data, change) = match (action, &planned.state.current, live) {
            (SecretAction::Issue(reason), Some(current), _) => {
                let issued = current.issue(service, input.now, self.lifetimes.certificate)?;
                let expires = issued.certificate().validity().not_after;
                let change = CertificateChange::Issued {
                    secret: secret.clone(),
                    expires,
                    reason: reason.clone(),
                };
                (issued.to_secret(&planned.bundle), Some(change))
            }
            (SecretAction::Keep | SecretAction::UpdateBundle, _, Some(live)) => {
                let mut data = object::data(Some(live));
                data.retain(|key, _| object::SERVING_KEYS.contains(&key.as_str()));
                let bundle = ByteString(planned.bundle.to_pem().into_bytes());
                data.insert(CA_CRT.to_owned(), bundle);
                (data, None)
            }
            _ => return Ok(None),
        };
        let mut wanted = object::serving_secret(secret, &self.namespace, input.owner, data);
        match live {
            Some(live) if object::is_as_wanted(live, &wanted, &object::SERVING_KEYS) => {}
            Some(live)
                if !object::must_be_recreated(live, &wanted)
                    && !object::has_former_owner(live, input.owner) =>
            {
                let version = &live.metadata.resource_version;
                wanted.metadata.resource_version.clone_from(version);
                self.apply(&wanted, true).await?;
            }
            _ => {
                if let Some(live) = live {
                    self.delete(live).await?;
                }
                // Without force, this fails if another client creates the Secret at the same time.
                self.apply(&wanted, false).await?;
            }
        }
        if let Some(CertificateChange::Issued {
            expires, reason, ..
        }) = &change
        {
            info!(secret, %reason, %expires, "issued a serving certificate");
        }
        Ok(change)
    }

    /// Deletes every Secret that the operator manages.
    ///
    /// # Errors
    /// The first request that fails. The other Secrets are deleted anyway.
    pub(crate) async fn remove(&self, owner: &OwnerReference) -> Result<(), CallError> {
        self.is_outdated.store(true, Ordering::Relaxed);
        let serving: Vec<String> = self
            .secrets
            .keys()
            .filter(|name| *name != CA_SECRET)
            .cloned()
            .collect();
        let deleted = removal::delete_managed(&self.api, &serving, owner).await;
        deleted.into_iter().try_for_each(|secret| secret.map(drop))
    }

    /// Returns the CAs that verify the certificate of cert-manager in the Secret of this Service.
    pub(crate) fn cas_of_cert_manager(&self, endpoint: &TlsEndpoint, now: Timestamp) -> Bundle {
        let secret = self.secret(&endpoint.secret);
        let view = ServingView { endpoint, secret };
        view.cas_of_cert_manager(now).into_iter().collect()
    }

    /// Returns a Secret, if it exists.
    fn secret(&self, name: &str) -> Option<StoredSecret> {
        self.secrets.get(name)?.get(&self.namespace, name)
    }

    /// Returns a Secret, if the operator manages it.
    fn managed_secret(&self, name: &str, owner: &OwnerReference) -> Option<StoredSecret> {
        self.secret(name)
            .filter(|secret| is_owned_by(secret, owner))
    }

    /// Lists the Secrets again, if the caches may lack a write.
    async fn refresh(&self) -> Result<(), CallError> {
        if self.is_outdated.load(Ordering::Relaxed) {
            let secrets = self.secrets.values();
            try_join_all(secrets.map(|secret| secret.health().refresh())).await?;
            self.is_outdated.store(false, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Applies a Secret. Use `force` only for a Secret of the operator, with the `resourceVersion`
    /// that was read.
    async fn apply(&self, wanted: &Secret, force: bool) -> Result<(), SecretError> {
        let name = object::name(wanted);
        let params = PatchParams {
            force,
            ..PatchParams::apply(FIELD_MANAGER)
        };
        let patch = Patch::Apply(wanted);
        let request = self.api.patch(name, &params, &patch);
        self.write("apply", name, request).await
    }

    async fn write(
        &self,
        verb: &'static str,
        name: &str,
        request: impl Future<Output = Result<Secret, kube::Error>>,
    ) -> Result<(), SecretError> {
        match call(verb, format!("Secret {name}"), request).await {
            Ok(written) => {
                if let Some(secret) = self.secrets.get(name) {
                    secret.record_write(&written);
                }
                Ok(())
            }
            Err(error) => {
                self.is_outdated.store(true, Ordering::Relaxed);
                Err(error.into())
            }
        }
    }

    async fn delete(&self, secret: &Secret) -> Result<(), SecretError> {
        // A finalizer can keep the Secret for a while.
        self.is_outdated.store(true, Ordering::Relaxed);
        Ok(removal::delete_one(&self.api, &secret.metadata).await?)
    }
}

/// A Service with its live Secret.
struct ServingView<'a> {
    endpoint: &'a TlsEndpoint,
    secret: Option<StoredSecret>,
}

impl ServingView<'_> {
    /// Fails if others manage the Secret.
    fn check_ownership(&self, owner: &OwnerReference) -> Result<(), SecretError> {
        let namespace = self.endpoint.service.namespace.clone();
        let name = self.endpoint.secret.clone();
        match &self.secret {
            Some(secret) if object::is_of_cert_manager(secret) => {
                Err(SecretError::OfCertManager { namespace, name })
            }
            Some(secret) if !is_owned_by(secret, owner) => {
                Err(SecretError::OfOthers { namespace, name })
            }
            _ => Ok(()),
        }
    }

    /// Returns the Secret as an input for the rotation plan.
    fn rotation_input(&self) -> ServingSecret {
        let data = self
            .secret
            .as_deref()
            .map(|secret| object::data(Some(secret)));
        ServingSecret::new(self.endpoint.service.clone(), data.as_ref())
    }

    /// The CAs that verify a certificate of cert-manager. Replicas serve it, so that a Secret that
    /// cert-manager has left behind, or has adopted too early, does not stop the webhook.
    fn cas_of_cert_manager(&self, now: Timestamp) -> Vec<Certificate> {
        let cas = |secret| object::cas_of_cert_manager(secret, &self.endpoint.service, now);
        let cas = self.secret.as_ref().map(|secret| cas(secret));
        cas.unwrap_or_default().certificates().to_vec()
    }
}

#[cfg(test)]
mod tests;
