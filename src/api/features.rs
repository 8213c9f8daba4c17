//! The feature gates of `spec.featureGates`, with their defaults.

use std::collections::BTreeMap;

use crate::base::text::quote;

/// Defines [`Feature`] from a table: the key in `spec.featureGates`, which is case-sensitive, and
/// if the feature is on by default.
macro_rules! features {
    ($($(#[doc = $doc:literal])* $name:ident: $key:literal, $default:literal;)*) => {
        /// A feature gate.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Feature {
            $($(#[doc = $doc])* $name,)*
        }

        impl Feature {
            /// All feature gates, in the order for messages.
            pub const KNOWN: &[Self] = &[$(Self::$name,)*];

            /// Returns the key in `spec.featureGates`.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$name => $key,)*
                }
            }

            /// Returns the comment of the feature gate, which `docs/reference/settings.md` shows.
            pub const fn description(self) -> &'static str {
                match self {
                    $(Self::$name => concat!($($doc),*).trim_ascii(),)*
                }
            }

            /// Returns true if the feature is on by default.
            pub const fn is_enabled_by_default(self) -> bool {
                match self {
                    $(Self::$name => $default,)*
                }
            }
        }
    };
}

features! {
    /// The config daemon configures several NICs at the same time.
    ParallelNicConfig: "parallelNicConfig", false;
    /// The API server calls the injector only for pods that name a network, or that have a label
    /// from the injector's `user-defined-injections`. It denies these pods if the injector does not
    /// answer (failure policy `Fail`). If another webhook adds the network annotation later, the
    /// API server has already skipped the injector, so the pod gets no VFs.
    ResourceInjectorMatchCondition: "resourceInjectorMatchCondition", false;
    /// The operator deploys the metrics exporter.
    MetricsExporter: "metricsExporter", false;
    /// The config daemon manages software bridges.
    ManageSoftwareBridges: "manageSoftwareBridges", false;
    /// The device plugin waits until the config daemon has configured the node.
    BlockDevicePluginUntilConfigured: "blockDevicePluginUntilConfigured", true;
    /// The config daemon may reset the firmware of Mellanox NICs.
    MellanoxFirmwareReset: "mellanoxFirmwareReset", true;
    /// The leader watches all pods, and exports how many VFs of each resource they hold.
    ResourceUseMetrics: "resourceUseMetrics", false;
    /// Experimental: an annotation of a pool moves its nodes from the device plugin to the DRA driver.
    DraPools: "draPools", false;
}

/// The feature gates of a config.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Features {
    gates: BTreeMap<String, bool>,
}

impl Features {
    /// Creates the gates from `spec.featureGates`.
    pub fn new<'a>(gates: impl IntoIterator<Item = (&'a String, &'a bool)>) -> Self {
        Self {
            gates: gates
                .into_iter()
                .map(|(name, enabled)| (name.clone(), *enabled))
                .collect(),
        }
    }

    /// Returns true if the config or the default enables a feature.
    pub fn is_enabled(&self, feature: Feature) -> bool {
        self.gates
            .get(feature.name())
            .copied()
            .unwrap_or(feature.is_enabled_by_default())
    }

    /// Returns a warning for each unknown name in the config, sorted by name.
    pub fn warnings(&self) -> Vec<String> {
        let known: Vec<&str> = Feature::KNOWN.iter().map(|gate| gate.name()).collect();
        let unknown = self
            .gates
            .keys()
            .filter(|name| !known.contains(&name.as_str()));
        unknown
            .map(|name| {
                format!(
                    "spec.featureGates: {} is unknown; use one of {}",
                    quote(name),
                    known.join(", ")
                )
            })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn features(gates: &[(&str, bool)]) -> Features {
        let gates: BTreeMap<String, bool> = gates
            .iter()
            .map(|(name, enabled)| ((*name).to_owned(), *enabled))
            .collect();
        Features::new(&gates)
    }

    #[test]
    fn a_missing_gate_has_its_default() {
        let features = features(&[("metricsExporter", true)]);
        assert!(features.is_enabled(Feature::MetricsExporter));
        assert!(features.is_enabled(Feature::BlockDevicePluginUntilConfigured));
        assert!(features.is_enabled(Feature::MellanoxFirmwareReset));
        assert!(!features.is_enabled(Feature::ParallelNicConfig));
    }

    #[test]
    fn a_config_can_disable_a_default_feature() {
        let features = features(&[("blockDevicePluginUntilConfigured", false)]);
        assert!(!features.is_enabled(Feature::BlockDevicePluginUntilConfigured));
    }

    #[test]
    fn unknown_names_are_listed_and_have_no_effect() {
        let features = features(&[("metricsexporter", true), ("a", false)]);
        let warnings = features.warnings();
        let names: Vec<_> = warnings.iter().map(|text| text.split('"').nth(1)).collect();
        assert_eq!(names, [Some("a"), Some("metricsexporter")]);
        assert!(!features.is_enabled(Feature::MetricsExporter));
    }
}
