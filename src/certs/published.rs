//! The live webhook configurations and their CA bundles.
//!
//! The leader checks if a new CA is published, and every replica checks if the API server accepts
//! its certificates.

use std::{collections::BTreeMap, fmt, sync::Arc};

use futures::future::join_all;
use kube::api::DynamicObject;

use super::{bundle::Bundle, entries::WebhookEntries};
use crate::{
    api::dry_run::has_test_entry,
    base::object::Cached,
    caches::Caches,
    k8s::{
        apply::{Kind, LiveObject, LiveWebhookConfiguration},
        cache::Cache,
    },
    rules::render::{Component, INJECTOR_WEBHOOK_CONFIG, OPERATOR_WEBHOOK_CONFIG},
};

/// A webhook configuration of the operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum WebhookConfiguration {
    /// `MutatingWebhookConfiguration/sriov-operator-webhook-config`.
    OperatorMutating,
    /// `ValidatingWebhookConfiguration/sriov-operator-webhook-config`.
    OperatorValidating,
    /// `MutatingWebhookConfiguration/network-resources-injector-config`.
    Injector,
}

impl WebhookConfiguration {
    /// Returns the component that the configuration belongs to.
    pub(crate) fn component(self) -> Component {
        match self {
            Self::OperatorMutating | Self::OperatorValidating => Component::OperatorWebhook,
            Self::Injector => Component::Injector,
        }
    }

    pub(crate) const ALL: [Self; 3] = [
        Self::OperatorMutating,
        Self::OperatorValidating,
        Self::Injector,
    ];

    /// The configurations that call the operator webhook.
    pub(crate) const OF_OPERATOR: &[Self] = &[Self::OperatorMutating, Self::OperatorValidating];
    /// The configurations that call the injector.
    pub(crate) const OF_INJECTOR: &[Self] = &[Self::Injector];

    /// `metadata.name`.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::OperatorMutating | Self::OperatorValidating => OPERATOR_WEBHOOK_CONFIG,
            Self::Injector => INJECTOR_WEBHOOK_CONFIG,
        }
    }

    pub(crate) const fn kind(self) -> &'static Kind {
        match self {
            Self::OperatorMutating | Self::Injector => &Kind::MUTATING_WEBHOOK_CONFIGURATION,
            Self::OperatorValidating => &Kind::VALIDATING_WEBHOOK_CONFIGURATION,
        }
    }
}

impl fmt::Display for WebhookConfiguration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind().kind, self.name())
    }
}

/// The live webhook configurations. Clones show the same objects.
#[derive(Clone)]
pub(crate) struct PublishedWebhooks(BTreeMap<WebhookConfiguration, Cache<LiveObject>>);

impl LiveWebhookConfiguration {
    /// The CAs of the main entry. Empty if there is no bundle.
    pub(crate) fn bundle(&self) -> Bundle {
        self.ca_bundle.as_deref().map_or_default(Bundle::from_live)
    }
}

impl PublishedWebhooks {
    /// Watches these configurations.
    pub(crate) fn new(
        caches: &Caches,
        configurations: impl IntoIterator<Item = WebhookConfiguration>,
    ) -> Self {
        let watch = |configuration: WebhookConfiguration| {
            let kind = configuration.kind();
            let name = configuration.name();
            let cache = LiveObject::watch_named(caches.reflectors(), kind, "", name);
            (configuration, cache)
        };
        Self(configurations.into_iter().map(watch).collect())
    }

    /// The cache of each configuration.
    pub(crate) fn caches(&self) -> impl Iterator<Item = &Cache<LiveObject>> {
        self.0.values()
    }

    /// Returns whether the API server has shown all configurations.
    pub(crate) fn is_complete(&self) -> bool {
        self.caches().all(|cache| cache.health().is_filled())
    }

    /// Returns a configuration, if it exists.
    pub(crate) fn get(
        &self,
        configuration: WebhookConfiguration,
    ) -> Option<Arc<LiveWebhookConfiguration>> {
        self.object(configuration)?
            .as_webhook_configuration()
            .cloned()
    }

    /// Returns a configuration with its entries, if it exists.
    pub(crate) fn object(
        &self,
        configuration: WebhookConfiguration,
    ) -> Option<Arc<Cached<LiveObject>>> {
        self.0.get(&configuration)?.get("", configuration.name())
    }

    /// Returns true if a dry run can test a configuration.
    pub(crate) fn has_test_entry(&self, configuration: WebhookConfiguration) -> bool {
        let live = self.object(configuration);
        live.is_some_and(|live| has_test_entry(live.webhooks()))
    }

    /// Returns true if any entry of these configurations has a `caBundle`.
    pub(crate) fn has_any_bundle(&self, configurations: &[WebhookConfiguration]) -> bool {
        let mut live = configurations.iter().filter_map(|one| self.object(*one));
        live.any(|live| WebhookEntries(live.webhooks()).has_any_bundle())
    }

    /// Returns the bundles that must each verify the certificate of these configurations.
    pub(crate) fn bundles(&self, configurations: &[WebhookConfiguration]) -> Vec<Bundle> {
        let live = configurations.iter().filter_map(|one| self.object(*one));
        let live: Vec<_> = live.collect();
        WebhookEntries::bundles(live.iter().map(|live| WebhookEntries(live.webhooks())))
    }

    /// Records the answer of the API server to a write of this process.
    pub(crate) fn record_write(&self, configuration: WebhookConfiguration, answer: &DynamicObject) {
        if let Some(cache) = self.0.get(&configuration) {
            cache.record_write(answer);
        }
    }

    /// Calls `on_change` when the API server has shown a configuration, and after each change,
    /// until dropped.
    pub(crate) async fn follow(&self, on_change: impl Fn()) {
        let follow = |(configuration, cache): (&WebhookConfiguration, _)| {
            let cache: &Cache<LiveObject> = cache;
            cache.follow("", configuration.name(), |_| on_change())
        };
        join_all(self.0.iter().map(follow)).await;
    }
}
