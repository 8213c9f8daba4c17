//! The macro that declares the root type of a custom resource.
//!
//! kube's `derive(CustomResource)` does not fit: it requires a spec, and clusters contain objects
//! without one. It also allows nulls in every optional field of the CRD.

/// Declares a namespaced custom resource `$kind` with its plural, its spec and its status type.
///
/// A missing spec becomes the default, because the CRDs do not require a spec. The form
/// `pub(crate) Name as Kind` declares a private type for a released kind.
macro_rules! custom_resource {
    ($(#[$doc:meta])* $kind:ident, $plural:literal, $spec:ty, $status:ty) => {
        custom_resource!($(#[$doc])* pub $kind as $kind, $plural, $spec, $status);
    };
    ($(#[$doc:meta])* $visibility:vis $name:ident as $kind:ident, $plural:literal, $spec:ty, $status:ty) => {
        $(#[$doc])*
        #[derive(Clone, Debug, Default, PartialEq, serde::Serialize, serde::Deserialize)]
        #[serde(rename_all = "camelCase")]
        $visibility struct $name {
            /// The API version and the kind. `None` for items of a list.
            #[serde(flatten, default)]
            $visibility types: Option<kube::core::TypeMeta>,
            #[serde(default)]
            $visibility metadata: kube::core::ObjectMeta,
            #[serde(default)]
            $visibility spec: $spec,
            #[serde(default, skip_serializing_if = "Option::is_none")]
            $visibility status: Option<$status>,
        }

        impl kube::Resource for $name {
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
