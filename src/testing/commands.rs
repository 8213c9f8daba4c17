//! Calls commands in the process of a test, and returns the JSON that they would print.

use anyhow::Result;
use kube::Client;
use serde_json::{Value, json};

use super::fake_api::FakeApi;
use crate::{
    cli::{
        commands::{explain, plan::PlanCommand, rollout},
        input::{
            cluster::{ConnectedCluster, FactReader},
            files::Document,
        },
        output::Report as _,
        reports::status::StatusReport,
    },
    settings::SecretNames,
};

pub(crate) struct Commands(ConnectedCluster);

impl Commands {
    pub(crate) fn new(client: Client, namespace: &str) -> Self {
        let namespace = namespace.to_owned();
        Self(ConnectedCluster { client, namespace })
    }

    pub(crate) async fn status(&self) -> Value {
        json!(self.status_report().await)
    }

    /// Returns the commands that only the screens of `status` and `rollout status` suggest.
    pub(crate) async fn hints(&self) -> Vec<String> {
        let rollout = Box::pin(rollout::current_report(&self.0, &[]))
            .await
            .unwrap();
        let screens = [
            json!(self.status_report().await.screen(false)),
            json!(rollout.screen(false)),
        ];
        screens
            .iter()
            .flat_map(|it| [it["hint"].to_string(), it["advice"].to_string()])
            .collect()
    }

    async fn status_report(&self) -> StatusReport {
        let secrets = SecretNames {
            operator: "operator-webhook-cert".to_owned(),
            injector: "network-resources-injector-cert".to_owned(),
        };
        Box::pin(StatusReport::read(&FactReader::new(&self.0), &secrets)).await
    }

    pub(crate) async fn explain_node(&self, name: &str) -> Value {
        json!(Box::pin(explain::node_report(&self.0, name)).await.unwrap())
    }

    /// Returns the plan for a file with these objects.
    pub(crate) async fn plan(&self, flags: &[&str], objects: Vec<Value>) -> Result<Value> {
        let documents: Vec<Document> = objects
            .into_iter()
            .map(|object| Document::new("test", object))
            .collect();
        let command = PlanCommand::with_flags(flags)?;
        Ok(json!(
            Box::pin(command.report_for(&self.0, &documents)).await?
        ))
    }

    /// Returns the report of `rollout status --watch=false`.
    pub(crate) async fn rollout_status(&self) -> Value {
        self.rollout_status_of(&[]).await
    }

    pub(crate) async fn rollout_status_of(&self, targets: &[&str]) -> Value {
        json!(
            Box::pin(rollout::current_report(&self.0, targets))
                .await
                .unwrap()
        )
    }
}

impl ConnectedCluster {
    /// Returns a fake cluster whose operator is in the namespace `sriov`.
    pub(crate) fn fake(api: &FakeApi) -> Self {
        Self {
            client: api.client(),
            namespace: "sriov".to_owned(),
        }
    }
}
