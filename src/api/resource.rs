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
