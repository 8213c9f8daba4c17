//! `sriov-operator version`: the versions of this program, of the operator and of Kubernetes.

use anyhow::Result;
use serde::Serialize;

use crate::{
    base::{
        fips::IS_FIPS,
        text::{error_chain, non_empty},
    },
    cli::{
        input::cluster::{ClusterArgs, Readable},
        output::{self, ReportFormat},
        reports::version::{ClusterVersions, PLUGIN_VERSION},
    },
    process,
};

/// The commit of the build. Only the builds for users set the variable, because a new value
/// compiles the crate again.
const COMMIT: Option<&str> = option_env!("SRIOV_OPERATOR_COMMIT");

const TEMPLATE: &str = "\
{% for label, text in rows %}
{{ label }}:\t{{ text }}
{% endfor %}
";

/// Print the versions of this program, of the operator and of Kubernetes.
///
/// The version of the operator is that of its chart or manifests. The exit code is 0 even without a
/// cluster. The output then says why the version of the operator is unknown.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kubectl sriov version
  kubectl sriov version --client --output json")]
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
    #[serde(skip_serializing_if = "Option::is_none")]
    commit: Option<&'static str>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    fips: bool,
}

impl VersionReport {
    /// Returns the report about this program. A build outside of a clone has an empty commit.
    fn new(commit: Option<&'static str>, fips: bool) -> Self {
        Self {
            plugin: PluginVersion {
                version: PLUGIN_VERSION,
                commit: commit.filter(|commit| !commit.is_empty()),
                fips,
            },
            cluster: None,
        }
    }

    fn text(&self) -> Result<String> {
        let mut plugin = self.plugin.version.to_owned();
        if let Some(commit) = self.plugin.commit {
            plugin = format!("{plugin}, commit {commit}");
        }
        if self.plugin.fips {
            plugin.push_str(", FIPS mode");
        }
        let mut rows = vec![("Plugin", plugin)];
        if let Some(cluster) = &self.cluster {
            rows.extend(cluster_rows(cluster));
        }
        let screen = serde_json::json!({"rows": rows});
        Ok(output::render(TEMPLATE, &screen)?)
    }
}

/// Returns the label and the text of each row about the cluster.
fn cluster_rows(cluster: &ClusterVersions) -> Vec<(&'static str, String)> {
    let namespace = cluster.namespace.as_deref().unwrap_or_default();
    let mut rows = match &cluster.operator {
        Readable::Read(Some(operator)) => {
            let version = non_empty(operator.version.as_ref()).unwrap_or("unknown");
            vec![
                ("Operator", format!("{version}, in namespace {namespace}")),
                ("Image", operator.image.clone()),
            ]
        }
        Readable::Read(None) => vec![(
            "Operator",
            format!("not installed in namespace {namespace}"),
        )],
        Readable::Unreadable(unreadable) => {
            vec![("Operator", format!("unknown: {unreadable}"))]
        }
    };
    if let Some(kubernetes) = cluster.kubernetes.read()
        && !kubernetes.version.is_empty()
    {
        rows.push(("Kubernetes", kubernetes.version.clone()));
    }
    rows
}

impl VersionCommand {
    pub(crate) fn run(&self) -> Result<()> {
        let mut report = VersionReport::new(COMMIT, IS_FIPS);
        if !self.client {
            report.cluster = Some(process::runtime()?.block_on(Box::pin(self.read())));
        }
        let text = || report.text();
        output::report(&mut output::stdout(), self.output, &report, text).map(drop)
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_fips_mode_is_printed() {
        let report = VersionReport::new(None, true);
        assert!(report.text().unwrap().ends_with(", FIPS mode\n"));
        assert_eq!(json!(report)["plugin"]["fips"], true);
    }

    #[test]
    fn the_commit_is_printed_if_the_build_has_one() {
        let report = VersionReport::new(Some("1d5c0fa3"), false);
        let text = report.text().unwrap();
        assert!(
            text.ends_with(&format!(" {PLUGIN_VERSION}, commit 1d5c0fa3\n")),
            "{text:?}"
        );
        assert_eq!(json!(report)["plugin"]["commit"], "1d5c0fa3");
        for commit in [None, Some("")] {
            let report = VersionReport::new(commit, false);
            let text = report.text().unwrap();
            assert!(text.ends_with(&format!(" {PLUGIN_VERSION}\n")), "{text:?}");
            assert_eq!(
                json!(report),
                json!({"plugin": {"version": PLUGIN_VERSION}})
            );
        }
    }
}
