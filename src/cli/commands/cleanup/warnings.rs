//! Prints the warnings that a deletion of the config gets. The command applies the rule itself,
//! because the webhook can be off or down.

use serde_json::json;

use crate::{
    api::{DEFAULT_CONFIG_NAME, SriovOperatorConfig},
    cli::{
        input::cluster::{ConnectedCluster, FactReader, Readable, operator_settings::OPENSHIFT},
        output,
    },
    rules::{
        model::daemon_settings::DaemonSettings,
        validate::{ResourceKind, ValidationSubject, config_deletion_warnings},
    },
};

pub(super) async fn print(cluster: &ConnectedCluster) {
    let reader = FactReader::new(cluster);
    // The deletion reports a config that cannot be read.
    let Readable::Read(Some(config)) = reader
        .get_own::<SriovOperatorConfig>(DEFAULT_CONFIG_NAME)
        .await
    else {
        return;
    };
    let groups = reader.api_groups().await.unwrap_or_default();
    let settings = DaemonSettings {
        is_openshift: groups.contains(OPENSHIFT),
        ..(&config.spec).into()
    };
    let object = json!(config);
    let subject = ValidationSubject::new(ResourceKind::OperatorConfig, &object, None);
    for warning in config_deletion_warnings(&subject, settings) {
        output::print_warning(warning);
    }
}
