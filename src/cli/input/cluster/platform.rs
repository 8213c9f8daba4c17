//! Reads the facts about OpenShift.

use anyhow::Result;
use serde_json::Value;

use super::FactReader;
use crate::{
    k8s::collection::Collection,
    rules::model::platform::{ApiServerConfig, Infrastructure, Platform},
};

pub(crate) async fn read_platform(reader: &FactReader<'_>) -> Result<Platform> {
    let read = async |plural: &str| -> Result<Option<Value>> {
        let path = format!("/apis/config.openshift.io/v1/{plural}");
        let only = Collection::new(path).named("cluster");
        Ok(reader.list(&only).await.or_absent().required()?.pop())
    };
    let infrastructure = read("infrastructures").await?;
    let infrastructure =
        infrastructure.and_then(|it| serde_json::from_value::<Infrastructure>(it).ok());
    let api_server = read("apiservers").await?.map(ApiServerConfig::from);
    Ok(Platform {
        is_hosted: infrastructure.is_some_and(|infrastructure| infrastructure.is_hosted()),
        tls_profile: api_server.and_then(|config| config.tls_profile),
    })
}
