//! TLS versions, cipher suites and key exchange groups: their names, and which of them rustls and
//! Go programs support.
//!
//! An unknown name in a setting is an error. The server drops known names that rustls does not
//! support, and reports a warning, because a strict setting must not leave the cluster without
//! admission. A FIPS build supports only the approved names. It rejects the others in its own
//! settings, but drops them from the TLS profile of OpenShift, because each built-in profile has
//! some.

use std::fmt;

use rustls::{
    ProtocolVersion, SupportedCipherSuite,
    crypto::{SupportedKxGroup, aws_lc_rs},
};

use super::values::{List, list};
use crate::base::fips::IS_FIPS;

/// A TLS version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, clap::ValueEnum)]
pub enum TlsVersion {
    #[value(name = "VersionTLS10")]
    #[cfg_attr(feature = "fips", value(skip))]
    Tls10,
    #[value(name = "VersionTLS11")]
    #[cfg_attr(feature = "fips", value(skip))]
    Tls11,
    #[value(name = "VersionTLS12")]
    Tls12,
    #[value(name = "VersionTLS13")]
    Tls13,
}

impl fmt::Display for TlsVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Tls10 => "VersionTLS10",
            Self::Tls11 => "VersionTLS11",
            Self::Tls12 => "VersionTLS12",
            Self::Tls13 => "VersionTLS13",
        })
    }
}

/// The known cipher suites. Each line has the IANA name, and then other names of the same suite.
const CIPHER_SUITES: &str = "\
TLS_AES_128_GCM_SHA256
TLS_AES_256_GCM_SHA384
TLS_CHACHA20_POLY1305_SHA256
TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256 ECDHE-ECDSA-AES128-GCM-SHA256
TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384 ECDHE-ECDSA-AES256-GCM-SHA384
TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256 ECDHE-ECDSA-CHACHA20-POLY1305 TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305
TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 ECDHE-RSA-AES128-GCM-SHA256
TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384 ECDHE-RSA-AES256-GCM-SHA384
TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256 ECDHE-RSA-CHACHA20-POLY1305 TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305
TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA ECDHE-ECDSA-AES128-SHA
TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA ECDHE-ECDSA-AES256-SHA
TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA ECDHE-RSA-AES128-SHA
TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA ECDHE-RSA-AES256-SHA
TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256 ECDHE-ECDSA-AES128-SHA256
TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256 ECDHE-RSA-AES128-SHA256
TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA384 ECDHE-ECDSA-AES256-SHA384
TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA384 ECDHE-RSA-AES256-SHA384
TLS_ECDHE_ECDSA_WITH_RC4_128_SHA
TLS_ECDHE_RSA_WITH_RC4_128_SHA
TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA ECDHE-RSA-DES-CBC3-SHA
TLS_RSA_WITH_AES_128_GCM_SHA256 AES128-GCM-SHA256
TLS_RSA_WITH_AES_256_GCM_SHA384 AES256-GCM-SHA384
TLS_RSA_WITH_AES_128_CBC_SHA256 AES128-SHA256
TLS_RSA_WITH_AES_256_CBC_SHA256 AES256-SHA256
TLS_RSA_WITH_AES_128_CBC_SHA AES128-SHA
TLS_RSA_WITH_AES_256_CBC_SHA AES256-SHA
TLS_RSA_WITH_3DES_EDE_CBC_SHA DES-CBC3-SHA
TLS_RSA_WITH_RC4_128_SHA
TLS_DHE_RSA_WITH_AES_128_GCM_SHA256 DHE-RSA-AES128-GCM-SHA256
TLS_DHE_RSA_WITH_AES_256_GCM_SHA384 DHE-RSA-AES256-GCM-SHA384
TLS_DHE_RSA_WITH_CHACHA20_POLY1305_SHA256 DHE-RSA-CHACHA20-POLY1305
TLS_DHE_RSA_WITH_AES_128_CBC_SHA256 DHE-RSA-AES128-SHA256
TLS_DHE_RSA_WITH_AES_256_CBC_SHA256 DHE-RSA-AES256-SHA256";

/// A known cipher suite, by its IANA name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CipherSuite(&'static str);

impl CipherSuite {
    /// Returns the cipher suite with this IANA or OpenSSL name.
    pub(crate) fn from_name(name: &str) -> Result<Self, &'static str> {
        CIPHER_SUITES
            .lines()
            .find(|names| names.split(' ').any(|known| known == name))
            .and_then(|names| names.split(' ').next())
            .map(Self)
            .ok_or("must be the IANA or OpenSSL name of a cipher suite")
    }

    fn from_setting(name: &str) -> Result<Self, &'static str> {
        let suite = Self::from_name(name)?;
        if suite.is_forbidden() {
            return Err("must be a suite with AES-GCM of TLS 1.3 or with ECDHE in FIPS mode");
        }
        Ok(suite)
    }

    fn is_forbidden(self) -> bool {
        IS_FIPS && self.to_rustls().is_none()
    }

    fn to_rustls(self) -> Option<SupportedCipherSuite> {
        aws_lc_rs::ALL_CIPHER_SUITES
            .iter()
            .copied()
            .filter(|suite| !IS_FIPS || suite.fips())
            .find(|suite| {
                let name = suite.suite().as_str().unwrap_or_default();
                name.replacen("TLS13_", "TLS_", 1) == self.0
            })
    }

    /// Returns whether Go programs support the suite and count it as secure. Unlike rustls, Go
    /// still offers CBC with SHA-1.
    fn is_secure_in_go(self) -> bool {
        let has_cbc = self.0.contains("_WITH_AES_") && self.0.ends_with("_CBC_SHA");
        self.to_rustls().is_some() || self.0.starts_with("TLS_ECDHE_") && has_cbc
    }
}

/// The known key exchange groups.
const CURVES: [(&str, u16); 7] = [
    ("X25519", 29),
    ("secp256r1", 23),
    ("secp384r1", 24),
    ("secp521r1", 25),
    ("X25519MLKEM768", 4588),
    ("SecP256r1MLKEM768", 4587),
    ("SecP384r1MLKEM1024", 4589),
];

/// A known key exchange group, with its name and its number in the TLS protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Curve(&'static str, u16);

impl Curve {
    /// Returns the group with this name.
    pub(crate) fn from_name(name: &str) -> Result<Self, String> {
        CURVES
            .into_iter()
            .find(|known| known.0 == name)
            .map(|(name, number)| Self(name, number))
            .ok_or_else(|| format!("must be one of {}", CURVES.map(|it| it.0).join(", ")))
    }

    fn from_setting(name: &str) -> Result<Self, String> {
        let curve = Self::from_name(name)?;
        if curve.is_forbidden() {
            let allowed: Vec<_> = CURVES
                .into_iter()
                .filter(|(name, number)| !Self(name, *number).is_forbidden())
                .map(|(name, _)| name)
                .collect();
            return Err(format!(
                "must be one of {} in FIPS mode",
                allowed.join(", ")
            ));
        }
        Ok(curve)
    }

    fn is_forbidden(self) -> bool {
        IS_FIPS && self.to_rustls().is_none()
    }

    fn to_rustls(self) -> Option<&'static dyn SupportedKxGroup> {
        aws_lc_rs::ALL_KX_GROUPS
            .iter()
            .copied()
            .filter(|group| !IS_FIPS || group.fips())
            .find(|group| {
                let name = group.name().as_str().unwrap_or_default();
                name.eq_ignore_ascii_case(self.0)
            })
    }
}

/// The requested TLS settings, from the settings of the process or from the TLS profile of
/// OpenShift.
#[derive(Clone, Debug, Default, PartialEq, Eq, clap::Args)]
#[command(next_help_heading = "TLS")]
pub struct TlsOptions {
    /// Cipher suites of the webhook server, by their IANA or OpenSSL names, separated by commas.
    /// The operator ignores suites that are insecure or that rustls does not support, and reports
    /// them. If no suite remains, the defaults of rustls apply.
    #[arg(long = "tls-cipher-suites", env = "TLS_CIPHER_SUITES")]
    #[arg(value_name = "NAMES", default_value = "", value_parser = list(CipherSuite::from_setting))]
    pub cipher_suites: List<CipherSuite>,
    /// Minimum TLS version of the webhook server. Versions below VersionTLS12 count as
    /// VersionTLS12, and the operator reports this.
    #[arg(long = "tls-min-version", env = "TLS_MIN_VERSION")]
    #[arg(value_name = "VERSION", value_enum)]
    pub(crate) min_version: Option<TlsVersion>,
    /// Key exchange groups of the webhook server and the exporter's proxy, in order of preference,
    /// separated by commas: X25519, secp256r1, secp384r1, X25519MLKEM768, SecP256r1MLKEM768 or
    /// SecP384r1MLKEM1024. The operator ignores secp521r1, which rustls does not support, and
    /// reports it.
    #[arg(long = "tls-curve-preferences", env = "TLS_CURVE_PREFERENCES")]
    #[arg(value_name = "NAMES", default_value = "", value_parser = list(Curve::from_setting))]
    pub(crate) curves: List<Curve>,
}

/// The TLS versions and cipher suites that the webhook server offers.
#[derive(Clone, Debug)]
pub struct TlsSettings {
    /// The server offers TLS 1.2 and not only TLS 1.3.
    pub tls12: bool,
    /// The cipher suites in order of preference. If the list is empty, the defaults of rustls
    /// apply.
    pub cipher_suites: Vec<SupportedCipherSuite>,
    /// The key exchange groups in order of preference. If the list is empty, the defaults of rustls
    /// apply.
    pub groups: Vec<&'static dyn SupportedKxGroup>,
}

/// A TLS setting that the operator ignored or changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TlsWarning {
    /// The TLS profile of the cluster contains unknown names.
    Unknown(Vec<String>),
    /// The names are known but not supported.
    Unsupported(Vec<&'static str>),
    /// The minimum version is below TLS 1.2.
    Raised(TlsVersion),
}

impl fmt::Display for TlsWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unknown(names) => write!(f, "ignoring unknown TLS names: {names:?}"),
            Self::Unsupported(names) => write!(
                f,
                "ignoring insecure or unsupported TLS cipher suites and groups: {}",
                names.join(", ")
            ),
            Self::Raised(version) => write!(
                f,
                "using {} instead of the minimum TLS version {version}",
                TlsVersion::Tls12
            ),
        }
    }
}

impl TlsOptions {
    /// Returns what the webhook server offers, and what it ignores.
    ///
    /// As in Go programs, a list without suites of TLS 1.3 does not turn off TLS 1.3, but a list
    /// with only suites of TLS 1.3 turns off TLS 1.2.
    pub fn served(&self) -> (TlsSettings, Vec<TlsWarning>) {
        let mut unsupported = Vec::new();
        let mut suites = Vec::new();
        for suite in &self.cipher_suites {
            match suite.to_rustls() {
                Some(supported) => suites.push(supported),
                None => unsupported.push(suite.0),
            }
        }
        let mut groups = Vec::new();
        for curve in &self.curves {
            match curve.to_rustls() {
                Some(supported) => groups.push(supported),
                None => unsupported.push(curve.0),
            }
        }
        let is_tls13 =
            |suite: &SupportedCipherSuite| suite.version().version == ProtocolVersion::TLSv1_3;
        let has_tls13 = suites.iter().any(is_tls13);
        let has_tls12 = !suites.iter().all(is_tls13);
        if has_tls12 && !has_tls13 {
            let tls13 = aws_lc_rs::DEFAULT_CIPHER_SUITES.iter().copied();
            suites.splice(0..0, tls13.filter(is_tls13));
        }
        let tls12 = self.min_version != Some(TlsVersion::Tls13) && (has_tls12 || !has_tls13);
        if !tls12 {
            suites.retain(is_tls13);
        }
        let settings = TlsSettings {
            tls12,
            cipher_suites: suites,
            groups,
        };
        (settings, self.warnings(unsupported))
    }

    /// Returns the arguments that pass the options on to `sriov-operator webhook`, except those
    /// that it would reject.
    pub(crate) fn webhook_arguments(&self) -> Vec<String> {
        let suites: Vec<&str> = self
            .cipher_suites
            .iter()
            .filter(|it| !it.is_forbidden())
            .map(|suite| suite.0)
            .collect();
        let curves: Vec<&str> = self
            .curves
            .iter()
            .filter(|it| !it.is_forbidden())
            .map(|curve| curve.0)
            .collect();
        let mut arguments = arguments(&suites, self.min_version);
        if !curves.is_empty() {
            arguments.push(format!("--tls-curve-preferences={}", curves.join(",")));
        }
        arguments
    }

    /// Returns the arguments for kube-rbac-proxy, and what they leave out. The proxy is a Go
    /// program, and takes the groups by their numbers.
    pub(crate) fn proxy_arguments(&self) -> (Vec<String>, Vec<TlsWarning>) {
        let suites = self.cipher_suites.iter().copied();
        let (secure, unsupported): (Vec<CipherSuite>, Vec<CipherSuite>) =
            suites.partition(|suite| suite.is_secure_in_go());
        let suites: Vec<&str> = secure.iter().map(|suite| suite.0).collect();
        let min_version = self.min_version.map(|v| v.max(TlsVersion::Tls12));
        let unsupported = unsupported.iter().map(|suite| suite.0).collect();
        let curves: Vec<String> = self.curves.iter().map(|it| it.1.to_string()).collect();
        let mut arguments = arguments(&suites, min_version);
        if !curves.is_empty() {
            arguments.push(format!("--tls-curve-preferences={}", curves.join(",")));
        }
        (arguments, self.warnings(unsupported))
    }

    fn warnings(&self, unsupported: Vec<&'static str>) -> Vec<TlsWarning> {
        let unsupported = (!unsupported.is_empty()).then_some(TlsWarning::Unsupported(unsupported));
        let raised = self
            .min_version
            .filter(|version| *version < TlsVersion::Tls12)
            .map(TlsWarning::Raised);
        unsupported.into_iter().chain(raised).collect()
    }
}

fn arguments(suites: &[&str], min_version: Option<TlsVersion>) -> Vec<String> {
    let suites = (!suites.is_empty()).then(|| format!("--tls-cipher-suites={}", suites.join(",")));
    let version = min_version.map(|version| format!("--tls-min-version={version}"));
    suites.into_iter().chain(version).collect()
}

#[cfg(test)]
mod tests {
    use clap::ValueEnum as _;
    use rustls::crypto::aws_lc_rs::cipher_suite;

    use super::*;

    fn options(suites: &str, version: &str, curves: &str) -> TlsOptions {
        TlsOptions {
            cipher_suites: list(CipherSuite::from_name)(suites).unwrap(),
            min_version: (!version.is_empty())
                .then(|| TlsVersion::from_str(version, false).unwrap()),
            curves: list(Curve::from_name)(curves).unwrap(),
        }
    }

    #[test]
    fn without_options_the_defaults_apply() {
        let (settings, warnings) = TlsOptions::default().served();
        assert!(settings.tls12 && settings.cipher_suites.is_empty() && settings.groups.is_empty());
        assert_eq!(warnings, []);
        assert!(TlsOptions::default().webhook_arguments().is_empty());
        assert_eq!(TlsOptions::default().proxy_arguments(), (vec![], vec![]));
    }

    #[test]
    fn openssl_names_are_accepted() {
        let openssl = options("ECDHE-RSA-AES128-GCM-SHA256, ECDHE-RSA-AES128-SHA", "", "");
        let iana = options(
            "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
            "",
            "",
        );
        assert_eq!(openssl, iana);
    }

    #[test]
    fn unknown_names_are_errors() {
        assert!(CipherSuite::from_name("TLS_NULL_WITH_NULL_NULL").is_err());
        assert!(CipherSuite::from_name("tls_aes_128_gcm_sha256").is_err());
        assert!(Curve::from_name("29").is_err());
    }

    #[test]
    fn every_suite_and_group_of_rustls_is_known() {
        let suites = CIPHER_SUITES.lines().filter(|names| {
            let name = names.split(' ').next().unwrap();
            CipherSuite::from_name(name).unwrap().to_rustls().is_some()
        });
        assert_eq!(suites.count(), aws_lc_rs::ALL_CIPHER_SUITES.len());
        let groups = CURVES.map(|(name, number)| Curve(name, number).to_rustls().is_some());
        assert_eq!(groups, [true, true, true, false, true, true, true]);
    }

    #[test]
    fn unsupported_names_are_ignored_with_a_warning() {
        let (settings, warnings) = options(
            "ECDHE-ECDSA-AES256-GCM-SHA384,AES128-SHA,TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
            "VersionTLS11",
            "secp521r1,secp384r1",
        )
        .served();
        assert!(settings.tls12);
        assert_eq!(
            settings.cipher_suites.last(),
            Some(&cipher_suite::TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384)
        );
        assert_eq!(settings.cipher_suites.len(), 4, "TLS 1.3 stays on");
        let groups: Vec<_> = settings.groups.iter().map(|group| group.name()).collect();
        assert_eq!(groups, [rustls::NamedGroup::secp384r1]);
        let texts: Vec<String> = warnings.iter().map(ToString::to_string).collect();
        assert_eq!(texts.len(), 2);
        for name in ["TLS_RSA_WITH_AES_128_CBC_SHA", "secp521r1"] {
            assert!(texts[0].contains(name), "{texts:?}");
        }
        assert!(texts[1].contains("VersionTLS11"));
    }

    #[test]
    fn the_defaults_apply_if_nothing_is_supported() {
        let (settings, warnings) = options("AES128-SHA", "", "secp521r1").served();
        assert!(settings.tls12 && settings.cipher_suites.is_empty() && settings.groups.is_empty());
        assert_eq!(warnings.len(), 1);
    }

    #[test]
    fn only_the_fips_mode_forbids_known_names() {
        let chacha = "TLS_CHACHA20_POLY1305_SHA256";
        assert_eq!(CipherSuite::from_setting(chacha).is_err(), IS_FIPS);
        assert_eq!(Curve::from_setting("X25519").is_err(), IS_FIPS);
        assert_eq!(
            TlsVersion::from_str("VersionTLS11", false).is_err(),
            IS_FIPS
        );
        assert!(CipherSuite::from_setting("TLS_AES_128_GCM_SHA256").is_ok());
        assert!(Curve::from_setting("secp256r1").is_ok());

        let profile = options(chacha, "", "X25519");
        let (settings, warnings) = profile.served();
        assert_eq!(settings.cipher_suites.is_empty(), IS_FIPS);
        assert_eq!(settings.groups.is_empty(), IS_FIPS);
        assert_eq!(warnings.len(), usize::from(IS_FIPS));
        assert_eq!(profile.webhook_arguments().is_empty(), IS_FIPS);
    }

    #[test]
    fn suites_of_one_version_only() {
        let (settings, _) = options("TLS_AES_128_GCM_SHA256", "VersionTLS12", "").served();
        assert!(!settings.tls12, "TLS 1.2 has no suite left");
        let (settings, _) = options("ECDHE-RSA-AES128-GCM-SHA256", "VersionTLS13", "").served();
        assert!(!settings.tls12);
        assert_eq!(settings.cipher_suites.len(), 3);
    }

    #[test]
    fn arguments_for_other_programs() {
        let options = options(
            "ECDHE-RSA-AES128-SHA,AES128-SHA,DHE-RSA-AES128-GCM-SHA256",
            "VersionTLS10",
            "X25519,secp521r1",
        );
        let (proxy, warnings) = options.proxy_arguments();
        assert_eq!(
            proxy,
            [
                "--tls-cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
                "--tls-min-version=VersionTLS12",
                "--tls-curve-preferences=29,25",
            ]
        );
        assert_eq!(warnings.len(), 2);
        let webhook = options.webhook_arguments();
        assert_eq!(webhook[1], "--tls-min-version=VersionTLS10");
        assert_eq!(webhook[2], "--tls-curve-preferences=X25519,secp521r1");
    }
}
