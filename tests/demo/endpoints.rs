//! Writes the endpoints of the webhook Services in a cluster that the demo has not started. They
//! contain the address of this machine, because the operator runs here and not in a pod.

use std::net::{IpAddr, UdpSocket};
use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tokio::task::JoinSet;

use crate::support::NAMESPACE;
use crate::support::kinds::{NODE, SERVICE, text};
use crate::support::user::User;

const PERIOD: Duration = Duration::from_millis(200);

/// Updates the endpoints until it is dropped.
pub(crate) struct Endpoints {
    _task: JoinSet<()>,
}

impl Endpoints {
    /// Makes this machine the endpoint of every Service in the operator's namespace. `port` is the
    /// webhook port of the operator.
    pub(crate) fn publish(admin: User, port: u16) -> Self {
        let mut task = JoinSet::new();
        task.spawn(async move {
            let mut reported = false;
            loop {
                if let Err(error) = publish_once(&admin, port).await
                    && !std::mem::replace(&mut reported, true)
                {
                    eprintln!("failed to publish endpoints: {error:#}");
                }
                tokio::time::sleep(PERIOD).await;
            }
        });
        Self { _task: task }
    }
}

async fn publish_once(admin: &User, port: u16) -> Result<()> {
    for service in admin.list(SERVICE).await? {
        // In a cluster of the demo, the Services have loopback addresses and need no endpoints.
        if !text(&service, "/spec/clusterIP").starts_with("127.") {
            let address = own_address(&admin.list(NODE).await?)?;
            admin.apply(&slice(&service, address, port)).await?;
        }
    }
    Ok(())
}

/// Returns the endpoints of a Service. The Service owns them, so that Kubernetes deletes both
/// together.
fn slice(service: &Value, address: IpAddr, port: u16) -> Value {
    let name = text(service, "/metadata/name");
    json!({
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {
            "name": format!("{name}-demo"),
            "namespace": NAMESPACE,
            "labels": {
                "kubernetes.io/service-name": name,
                "endpointslice.kubernetes.io/managed-by": "sriov-operator-demo",
            },
            "ownerReferences": [{
                "apiVersion": "v1",
                "kind": "Service",
                "name": name,
                "uid": service["metadata"]["uid"],
            }],
        },
        "addressType": if address.is_ipv4() { "IPv4" } else { "IPv6" },
        "ports": [{ "port": port, "protocol": "TCP" }],
        "endpoints": [{ "addresses": [address], "conditions": { "ready": true } }],
    })
}

/// Returns the address from which this machine connects to a node.
fn own_address(nodes: &[Value]) -> Result<IpAddr> {
    let node = nodes
        .iter()
        .flat_map(|node| node["status"]["addresses"].as_array().into_iter().flatten())
        .find(|address| address["type"] == "InternalIP")
        .context("no node of the cluster has an address")?;
    let node: IpAddr = text(node, "/address").parse()?;
    let any: IpAddr = if node.is_ipv4() {
        "0.0.0.0".parse()?
    } else {
        "::".parse()?
    };
    // To connect a datagram socket sends nothing, but chooses the route.
    let socket = UdpSocket::bind((any, 0))?;
    socket.connect((node, 9))?;
    Ok(socket.local_addr()?.ip())
}
