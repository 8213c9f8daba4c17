//! A change of an object in a cache, and the subscriptions to these changes.

use std::{any::Any, sync::Arc};

use super::Cached;
use crate::k8s::object::ObjectKey;

/// A change of one object.
pub(crate) struct CacheChange<'a, T> {
    pub key: &'a ObjectKey,
    /// The object before the change. None if it did not exist.
    pub before: Option<&'a Arc<Cached<T>>>,
    /// The object after the change. None if it was deleted or cannot be decoded any more.
    pub after: Option<&'a Arc<Cached<T>>>,
}

impl<'a, T> CacheChange<'a, T> {
    /// Returns whether `part` of the object has changed. Use it to ignore changes that do not
    /// matter.
    pub(crate) fn has_changed<P: PartialEq>(&self, part: impl Fn(&'a T) -> P) -> bool {
        self.before.map(|object| part(object)) != self.after.map(|object| part(object))
    }
}

type OnChange<T> = dyn Fn(&CacheChange<'_, T>) + Send + Sync;

/// The function that somebody has subscribed to a cache.
pub(super) struct Subscriber<T>(pub(super) Box<OnChange<T>>);

/// Ends a subscription when it is dropped.
#[must_use = "the subscription ends when this is dropped"]
pub(crate) struct Subscription(
    #[expect(dead_code, reason = "keeps the subscriber")] Arc<dyn Any + Send + Sync>,
);

impl Subscription {
    pub(super) fn new<T: 'static>(subscriber: Arc<Subscriber<T>>) -> Self {
        Self(subscriber)
    }
}
