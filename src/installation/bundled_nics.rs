//! Adds the NICs of the OLM bundle to the list of supported NICs.
//!
//! OLM replaces each ConfigMap of a bundle, so the bundle passes its NICs as a setting. The list of
//! an earlier bundle belongs to its `ClusterServiceVersion`, which OLM deletes when the new
//! replicas are ready. Each replica therefore removes that owner before it becomes ready, and does
//! not wait for the Lease.

use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, Client, ResourceExt};
use tracing::info;

use crate::{
    api::annotations::BUNDLED_NICS,
    k8s::{
        apply::post_params,
        call::{CallError, call, found},
    },
    rules::model::supported_nics::CONFIG_MAP,
};

/// The number of further attempts after a conflict with another replica, or while the API server is
/// unavailable.
const RETRIES: usize = 30;
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Creates or extends the list. Each NIC is a name and its PCI ids. Without NICs, sends no request.
pub(crate) async fn add_bundled_nics(
    client: &Client,
    namespace: &str,
    nics: &[(String, String)],
) -> Result<(), CallError> {
    if nics.is_empty() {
        return Ok(());
    }
    let api = Api::namespaced(client.clone(), namespace);
    for _ in 0..RETRIES {
        match write_list(&api, nics).await {
            Err(error) if error.is_outdated() || error.is_result_unknown() => {
                info!(%error, "failed to add the NICs of the bundle, trying again");
                tokio::time::sleep(RETRY_DELAY).await;
            }
            result => return result,
        }
    }
    write_list(&api, nics).await
}

async fn write_list(api: &Api<ConfigMap>, nics: &[(String, String)]) -> Result<(), CallError> {
    let object = format!("ConfigMap {CONFIG_MAP}");
    let stored = found(call("read", &object, api.get(CONFIG_MAP)).await)?;
    let wanted = extend_list(stored.clone().unwrap_or_default(), nics);
    let params = post_params();
    match stored {
        Some(stored) if stored == wanted => return Ok(()),
        Some(_) => call("update", &object, api.replace(CONFIG_MAP, &params, &wanted)).await?,
        None => call("create", &object, api.create(&params, &wanted)).await?,
    };
    info!("added the NICs of the bundle to the supported NICs");
    Ok(())
}

/// Returns the list with the new NICs, and without a `ClusterServiceVersion` as its owner.
fn extend_list(mut list: ConfigMap, nics: &[(String, String)]) -> ConfigMap {
    list.metadata.name = Some(CONFIG_MAP.to_owned());
    if let Some(owners) = &mut list.metadata.owner_references {
        owners.retain(|owner| owner.kind != "ClusterServiceVersion");
    }
    let bundled: Vec<&str> = nics.iter().map(|(_, ids)| ids.as_str()).collect();
    let bundled_before = list
        .annotations_mut()
        .insert(BUNDLED_NICS.to_owned(), bundled.join(","))
        .unwrap_or_default();
    for (name, ids) in nics {
        if bundled_before.split(',').any(|before| before == ids) {
            continue;
        }
        let entries = list.data.get_or_insert_default();
        // Other bundles have other names for the same NICs.
        if !entries.values().any(|listed| listed == ids) {
            entries.entry(name.clone()).or_insert_with(|| ids.clone());
        }
    }
    list
}

#[cfg(test)]
mod tests {
    use http::StatusCode;
    use serde_json::{Value, json};

    use super::*;
    use crate::testing::fake_api::FakeApi;

    const CONFIG_MAPS: &str = "/api/v1/namespaces/sriov/configmaps";
    const X520: &str = "8086 154d 10ed";
    const E810: &str = "8086 1592 1889";
    const I350: &str = "8086 1521 1520";

    async fn start(api: &FakeApi, nics: &[(&str, &str)]) -> Result<(), CallError> {
        let nics: Vec<_> = nics
            .iter()
            .map(|&(name, ids)| (name.to_owned(), ids.to_owned()))
            .collect();
        add_bundled_nics(&api.client(), "sriov", &nics).await
    }

    fn stored(api: &FakeApi) -> Value {
        api.get(CONFIG_MAPS, CONFIG_MAP).unwrap()
    }

    #[tokio::test]
    async fn stored_entries_and_other_owners_stay() {
        let api = FakeApi::default();
        let owners = ["ClusterServiceVersion", "Platform"]
            .map(|kind| json!({"apiVersion": "a/v1", "kind": kind, "name": "a", "uid": kind}));
        let data = json!({"Their_X520": X520, "E810": I350});
        let metadata = json!({"name": CONFIG_MAP, "namespace": "sriov", "ownerReferences": owners});
        api.put(CONFIG_MAPS, json!({"metadata": metadata, "data": data}));
        start(&api, &[("X520", X520), ("E810", E810)])
            .await
            .unwrap();
        let list = stored(&api);
        assert_eq!(list["data"], data);
        assert_eq!(list["metadata"]["ownerReferences"], json!([owners[1]]));
    }

    #[tokio::test]
    async fn the_changes_of_a_user_outlast_a_restart_and_an_upgrade() {
        let api = FakeApi::default();
        start(&api, &[("X520", X520)]).await.unwrap();
        let edit = json!({"data": {"X520": null, "Own": I350}});
        api.writer("kubectl").merge(CONFIG_MAPS, CONFIG_MAP, &edit);
        start(&api, &[("X520", X520)]).await.unwrap();
        assert!(api.requests("PUT").is_empty());
        start(&api, &[("X520", X520), ("E810", E810)])
            .await
            .unwrap();
        assert_eq!(stored(&api)["data"], json!({"E810": E810, "Own": I350}));
    }

    #[tokio::test(start_paused = true)]
    async fn two_replicas_can_start_at_once() {
        let api = FakeApi::default();
        api.set_delay(Duration::from_millis(10));
        let nics = [("X520", X520)];
        tokio::try_join!(start(&api, &nics), start(&api, &nics)).unwrap();
        assert_eq!(api.requests("POST").len(), 2);
        assert_eq!(stored(&api)["data"], json!({"X520": X520}));
    }

    #[tokio::test(start_paused = true)]
    async fn the_start_outlasts_a_short_outage() {
        let api = FakeApi::default();
        api.fail("configmaps", Some(StatusCode::INTERNAL_SERVER_ERROR));
        let recover = async {
            tokio::time::sleep(Duration::from_secs(10)).await;
            api.fail("configmaps", None);
        };
        let (result, ()) = tokio::join!(start(&api, &[("X520", X520)]), recover);
        result.unwrap();
        assert_eq!(stored(&api)["data"], json!({"X520": X520}));
    }

    #[tokio::test]
    async fn only_a_bundle_needs_the_permission() {
        let api = FakeApi::default();
        api.fail("configmaps", Some(StatusCode::FORBIDDEN));
        start(&api, &[]).await.unwrap();
        let error = start(&api, &[("X520", X520)]).await.unwrap_err();
        assert!(error.to_string().contains(CONFIG_MAP), "{error}");
    }
}
