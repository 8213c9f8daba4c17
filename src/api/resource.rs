//! The macro that declares the root type of a custom resource.
//!
//! kube's `derive(CustomResource)` does not fit: it requires a spec, and clusters contain objects
//! without one. It also allows nulls in every optional field of the CRD.

/// Declares a namespaced custom resource `$kind` with its plural, its spec and its status type.
///
/// A missing spec becomes the default, because the CRDs do not require a spec.
macro_rules! custom_resource {
    ($(#[$doc:meta])* $kind:ident, $plural:literal, $spec:ty, $status:ty) => {
        $(#[$doc])*
        #[derive(Clone, Debug, Default, PartialEq, serde::Serialize, serde::Deserialize)]
        #[serde(rename_all = "camelCase")]
        pub struct $kind {
            /// The API version and the kind. `None` for items of a list.
            #[serde(flatten, default)]
            pub types: Option<kube::core::TypeMeta>,
            #[serde(default)]
            pub metadata: kube::core::ObjectMeta,
            #[serde(default)]
            pub spec: $spec,
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub status: Option<$status>,
        }

        #[allow(dead_code, reason = "the operator does not read the conditions of each kind")]
        impl $kind {
            pub(crate) fn conditions(&self) -> &[$crate::api::Condition] {
                self.status.as_ref().map_or(&[], |status| &status.conditions)
            }

            pub(crate) fn condition(&self, type_: &str) -> Option<&$crate::api::Condition> {
                self.conditions().iter().find(|it| it.type_ == type_)
            }

            /// Returns a condition, unless it is about an earlier generation.
            pub(crate) fn current(&self, type_: &str) -> Option<&$crate::api::Condition> {
                let condition = self.condition(type_);
                condition.filter(|it| it.observed_generation == self.metadata.generation)
            }
        }

        impl kube::Resource for $kind {
            type DynamicType = ();
            type Scope = kube::core::NamespaceResourceScope;

            fn kind(&(): &()) -> std::borrow::Cow<'_, str> {
                stringify!($kind).into()
            }
            fn group(&(): &()) -> std::borrow::Cow<'_, str> {
                $crate::api::GROUP.into()
            }
            fn version(&(): &()) -> std::borrow::Cow<'_, str> {
                $crate::api::VERSION.into()
            }
            fn plural(&(): &()) -> std::borrow::Cow<'_, str> {
                $plural.into()
            }
            fn meta(&self) -> &kube::core::ObjectMeta {
                &self.metadata
            }
            fn meta_mut(&mut self) -> &mut kube::core::ObjectMeta {
                &mut self.metadata
            }
        }
    };
}

pub(super) use custom_resource;
