//! Settings of the process itself: cluster access, listeners, logs and leader election.

use std::{convert::Infallible, env, path::PathBuf, time::Duration};

use clap::{Args, FromArgMatches, builder::Resettable};

use super::{
    SettingsError,
    values::{BindAddress, List, dns_label, duration, optional_address, positive_duration},
};

/// An address that may be turned off. The alias keeps clap from reading the `Option` as "not
/// required".
type OptionalAddress = Option<BindAddress>;

#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Process")]
pub struct ProcessSettings {
    /// Namespace of the operator. It contains the SriovOperatorConfig named default and the
    /// components that the operator deploys.
    #[arg(long, env, value_parser = dns_label)]
    pub namespace: String,
    /// Name of this pod. It identifies the replica in the Lease and in Events.
    #[arg(long, env, value_name = "NAME")]
    pub(crate) pod_name: Option<String>,
    /// Kubeconfig files for access to the cluster, separated by colons and merged as kubectl does.
    /// Without them, the operator uses the ServiceAccount of its pod.
    #[arg(long, env, value_name = "PATHS", default_value = "", value_parser = paths)]
    pub kubeconfig: List<PathBuf>,
    /// Address of the health probes /healthz and /readyz, or 0 to turn them off.
    #[arg(long, env, value_name = "ADDRESS", default_value = ":8081", value_parser = optional_address)]
    pub(crate) health_probe_bind_address: OptionalAddress,
    /// Address of the metrics endpoint /metrics, or 0 to turn it off.
    #[arg(long, env, value_name = "ADDRESS", default_value = ":8080", value_parser = optional_address)]
    pub(crate) metrics_bind_address: OptionalAddress,
    /// File with the token for which /metrics names objects. Only the tests change it, because they
    /// run in no pod.
    #[arg(long, env, hide = true, value_name = "PATH")]
    #[arg(default_value = "/var/run/secrets/sriov-operator/metrics/token")]
    pub(crate) metrics_token_file: PathBuf,
    /// Time for which the webhook server still answers after SIGTERM, so that the endpoints of the
    /// Services can change first.
    #[arg(long, env, value_name = "DURATION", default_value = "5s", value_parser = duration)]
    pub(crate) shutdown_delay: Duration,
    /// Format of the log lines. Their level follows spec.logLevel of the SriovOperatorConfig.
    #[arg(long, env, value_name = "FORMAT", default_value = "text", value_enum)]
    pub(crate) log_format: LogFormat,
}

/// Ignores empty paths, as kubectl does.
#[allow(clippy::unnecessary_wraps, reason = "it is a parser")]
fn paths(text: &str) -> Result<Vec<PathBuf>, Infallible> {
    let paths = env::split_paths(text);
    Ok(paths.filter(|path| !path.as_os_str().is_empty()).collect())
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum LogFormat {
    Text,
    Json,
}

/// The durations of leader election.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::Args)]
#[command(next_help_heading = "Leader election")]
pub(crate) struct LeaderElection {
    /// Time after which other replicas acquire a Lease that the leader does not renew.
    #[arg(
        long = "leader-elect-lease-duration",
        env = "LEADER_ELECT_LEASE_DURATION"
    )]
    #[arg(value_name = "DURATION", default_value = "15s", value_parser = positive_duration)]
    pub(crate) lease_duration: Duration,
    /// Time for which the leader tries to renew the Lease before it gives up. Must be shorter than
    /// the lease duration.
    #[arg(
        long = "leader-elect-renew-deadline",
        env = "LEADER_ELECT_RENEW_DEADLINE"
    )]
    #[arg(value_name = "DURATION", default_value = "10s", value_parser = positive_duration)]
    pub(crate) renew_deadline: Duration,
    /// Time between two tries to get or renew the Lease. Must be shorter than the renew deadline
    /// divided by 1.2.
    #[arg(long = "leader-elect-retry-period", env = "LEADER_ELECT_RETRY_PERIOD")]
    #[arg(value_name = "DURATION", default_value = "2s", value_parser = positive_duration)]
    pub(crate) retry_period: Duration,
}

impl LeaderElection {
    /// Returns the defaults of the flags, whatever the environment contains.
    pub(crate) fn defaults() -> Result<Self, clap::Error> {
        let command = Self::augment_args(clap::Command::new("defaults"));
        let command = command.mut_args(|setting| setting.env(Resettable::Reset));
        Self::from_arg_matches(&command.try_get_matches_from(["defaults"])?)
    }

    pub(super) fn check(&self) -> Result<(), SettingsError> {
        // A Lease stores whole seconds.
        if self.lease_duration < Duration::from_secs(1) {
            return Err(SettingsError(
                "--leader-elect-lease-duration must be 1s or longer".to_owned(),
            ));
        }
        if self.renew_deadline >= self.lease_duration {
            return Err(SettingsError::too_long(
                "--leader-elect-renew-deadline",
                self.renew_deadline,
                "",
                "--leader-elect-lease-duration",
                self.lease_duration,
            ));
        }
        if self.retry_period.mul_f64(1.2) >= self.renew_deadline {
            return Err(SettingsError::too_long(
                "--leader-elect-retry-period",
                self.retry_period,
                "1/1.2 of ",
                "--leader-elect-renew-deadline",
                self.renew_deadline,
            ));
        }
        Ok(())
    }
}
