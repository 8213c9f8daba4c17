//! Saves and restores the content of a running etcd. The API server sees a restore in its watches,
//! like any other write, but neither finalizers nor admission can stop it.

use std::collections::BTreeMap;
use std::net::SocketAddrV4;

use anyhow::Result;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::Method;
use kube::{Client, Config};
use serde_json::{Value, json};

use super::kinds::text;
use super::user::User;

/// The keys with which the API server announces itself. It renews them all the time.
const OWN_KEYS: [&str; 2] = [
    "/registry/masterleases/",
    "/registry/leases/kube-system/apiserver-",
];
/// The most operations that etcd accepts in a transaction is 128, and their size is limited too.
const OPERATIONS: usize = 16;

/// The values of all objects by key, in base64.
pub(super) type Snapshot = BTreeMap<String, String>;

/// A client for the JSON interface of etcd.
pub(super) struct Etcd(User);

impl Etcd {
    pub(super) fn new(address: SocketAddrV4) -> Result<Self> {
        let config = Config::new(format!("http://{address}").parse()?);
        Ok(Self(User::new(Client::try_from(config)?)))
    }

    pub(super) async fn snapshot(&self) -> Result<Snapshot> {
        let range = json!({ "key": STANDARD.encode("/registry/"), "range_end": STANDARD.encode("/registry0") });
        let answer = self.post("/v3/kv/range", &range).await?;
        let mut snapshot = Snapshot::new();
        for entry in answer["kvs"].as_array().into_iter().flatten() {
            let key = String::from_utf8(STANDARD.decode(text(entry, "/key"))?)?;
            if !OWN_KEYS.iter().any(|own| key.starts_with(own)) {
                snapshot.insert(key, text(entry, "/value").to_owned());
            }
        }
        Ok(snapshot)
    }

    /// Writes and deletes the keys that differ from the snapshot, and returns them.
    pub(super) async fn restore(&self, wanted: &Snapshot) -> Result<Vec<String>> {
        let live = self.snapshot().await?;
        let added = live.keys().filter(|key| !wanted.contains_key(*key));
        let changed = wanted
            .keys()
            .filter(|key| live.get(*key) != wanted.get(*key));
        let keys: Vec<String> = added.chain(changed).cloned().collect();
        for keys in keys.chunks(OPERATIONS) {
            let operation = |key: &String| match wanted.get(key) {
                Some(value) => {
                    json!({ "requestPut": { "key": STANDARD.encode(key), "value": value } })
                }
                None => json!({ "requestDeleteRange": { "key": STANDARD.encode(key) } }),
            };
            let operations: Vec<Value> = keys.iter().map(operation).collect();
            self.post("/v3/kv/txn", &json!({ "success": operations }))
                .await?;
        }
        Ok(keys)
    }

    async fn post(&self, path: &str, body: &Value) -> Result<Value> {
        let answer = self
            .0
            .call(Method::POST, path, "application/json", Some(body));
        answer.await?.object()
    }
}
