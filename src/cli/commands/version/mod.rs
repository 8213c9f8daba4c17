//! `sriov-operator version`: the versions of this program, of the operator and of Kubernetes.

use std::{io::stdout, process::ExitCode};

use anyhow::Result;
use serde::Serialize;

use crate::{
    base::text::error_chain,
    cli::{
        output::{self, ReportFormat, print_error},
        reports::version::{ClusterVersions, PLUGIN_VERSION},
        snapshot::{client::ClusterArgs, readable::Readable},
    },
    process,
};

const TEMPLATE: &str = "\
Plugin:\t{{ plugin.version }}
{% if operator is none %}
Operator:\tnot installed in namespace {{ namespace }}
{% elif operator.unreadable %}
Operator:\tunknown: {{ operator.unreadable }}
{% elif operator %}
Operator:\t{{ operator.version or \"unknown\" }}, in namespace {{ namespace }}
Image:\t{{ operator.image }}
{% endif %}
{% if kubernetes.version %}
Kubernetes:\t{{ kubernetes.version }}
{% endif %}
";

/// Print the versions of this program, of the operator and of Kubernetes.
///
/// The version of the operator is that of its chart or manifests. The exit code is 0 even without a cluster. The output then says why
/// the version of the operator is unknown.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  sriov-operator version
  sriov-operator version --client --output json")]
pub(crate) struct VersionCommand {
    /// Print only the version of this program, and do not connect to a cluster.
    #[arg(long)]
    client: bool,
    /// Format of the versions.
    #[arg(short, long, value_enum, default_value_t)]
    output: ReportFormat,
    #[command(flatten)]
    cluster: ClusterArgs,
}

#[derive(Serialize)]
struct VersionReport {
    plugin: PluginVersion,
    #[serde(flatten)]
    cluster: Option<ClusterVersions>,
}

#[derive(Serialize)]
struct PluginVersion {
    version: &'static str,
}

impl VersionCommand {
    pub(crate) fn run(&self) -> ExitCode {
        match self.print() {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => {
                print_error(&error);
                ExitCode::FAILURE
            }
        }
    }

    fn print(&self) -> Result<()> {
        let mut report = VersionReport {
            plugin: PluginVersion {
                version: PLUGIN_VERSION,
            },
            cluster: None,
        };
        if !self.client {
            report.cluster = Some(process::runtime()?.block_on(Box::pin(self.read())));
        }
        let text = || {
            Ok(output::render(
                &output::templates(false)?,
                TEMPLATE,
                &report,
            )?)
        };
        output::report(&mut stdout().lock(), self.output, &report, text).map(drop)
    }

    async fn read(&self) -> ClusterVersions {
        match self.cluster.connect().await {
            Ok(cluster) => ClusterVersions::read(&cluster).await,
            Err(error) => {
                let reason = error_chain(error.as_ref());
                ClusterVersions {
                    namespace: None,
                    operator: Readable::from_failure(&reason),
                    kubernetes: Readable::from_failure(reason),
                }
            }
        }
    }
}
