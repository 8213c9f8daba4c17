//! The networks to which the NetworkAttachmentDefinitions belong. A dump can have the definitions
//! without their networks.

use std::collections::BTreeMap;

use ipnet::IpNet;
use serde_json::Value;

use crate::{
    api::annotations::OWNER_ANNOTATION,
    base::{
        object::ObjectTexts as _,
        text::{MAX_LINE, shorten},
    },
    rules::{
        network::{NetworkKind, NetworkRef},
        validate::ResourceKind,
    },
};

pub(crate) const NETWORK_KINDS: [ResourceKind; 3] = [
    ResourceKind::Network,
    ResourceKind::IbNetwork,
    ResourceKind::OvsNetwork,
];

/// The origin and the future of a NetworkAttachmentDefinition.
#[derive(Clone)]
pub(crate) struct Definition {
    /// `None` if the operator does not manage the definition.
    pub(crate) network: Option<NetworkRef>,
    /// True if the operator deletes the definition after the apply.
    pub(crate) is_lost: bool,
    /// The VLAN and the subnet of the stored version, and those of the last version.
    segments: Option<[Box<str>; 2]>,
}

impl Definition {
    /// Returns the old and the new segment, if new pods cannot reach the running ones.
    pub(crate) fn changed_segment(&self) -> Option<&[Box<str>; 2]> {
        self.segments
            .as_ref()
            .filter(|[old, new]| old != new && !self.is_lost)
    }
}

/// Describes the parts of a CNI configuration in which pods must agree to reach each other.
fn describe_segment(config: &str) -> Option<Box<str>> {
    let config: Value = serde_json::from_str(config).ok()?;
    let plugin = config["plugins"].get(0).unwrap_or(&config);
    let is_outer = plugin["vlanProto"]
        .as_str()
        .is_some_and(|it| it.eq_ignore_ascii_case("802.1ad"));
    let mut parts = vec![match plugin["vlan"].as_u64() {
        None | Some(0) => "no VLAN".to_owned(),
        Some(id) if is_outer => format!("the 802.1ad VLAN {id}"),
        Some(id) => format!("the VLAN {id}"),
    }];
    parts.extend(
        plugin
            .get("trunk")
            .map(|trunk| format!("the trunk {trunk}")),
    );
    let ipam = &plugin["ipam"];
    let range = ipam["range"].as_str().or(ipam["subnet"].as_str());
    let subnet = range.and_then(|it| it.rsplit('-').next()?.parse::<IpNet>().ok());
    parts.extend(subnet.map(|it| format!("the subnet {}", it.trunc())));
    Some(shorten(&parts.join(" and "), MAX_LINE).into())
}

/// The definitions by name and namespace, because a network has the name of its definition.
#[derive(Clone, Default)]
pub(crate) struct Definitions(BTreeMap<(String, String), Definition>);

impl Definitions {
    pub(crate) fn insert(&mut self, namespace: &str, name: &str, object: &Value) {
        let key = (name.to_owned(), namespace.to_owned());
        let owner = object["metadata"]["annotations"][OWNER_ANNOTATION].as_str();
        let segment = object["spec"]["config"].as_str().and_then(describe_segment);
        let stored = self.0.remove(&key).and_then(|it| it.segments);
        let definition = Definition {
            network: owner
                .and_then(NetworkRef::parse)
                .filter(|it| it.name == name),
            is_lost: false,
            segments: segment.map(|new| [stored.map_or_else(|| new.clone(), |[old, _]| old), new]),
        };
        self.0.insert(key, definition);
    }

    /// Records the definition of a stored network, unless another one has its name.
    pub(crate) fn assume(&mut self, namespace: String, network: &NetworkRef) {
        self.0
            .entry((network.name.clone(), namespace))
            .or_insert_with(|| Definition {
                network: Some(network.clone()),
                is_lost: false,
                segments: None,
            });
    }

    /// Marks the definitions of a network as lost, until they are inserted again.
    pub(crate) fn abandon(&mut self, network: &NetworkRef) {
        let rest = self.0.range_mut((network.name.clone(), String::new())..);
        for (_, definition) in rest.take_while(|((name, _), _)| *name == network.name) {
            definition.is_lost |= definition.network.as_ref() == Some(network);
        }
    }

    pub(crate) fn get(&self, namespace: &str, name: &str) -> Option<&Definition> {
        self.0.get(&(name.to_owned(), namespace.to_owned()))
    }

    /// Returns each definition after its namespace and its name.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &str, &Definition)> {
        let all = self.0.iter();
        all.map(|((name, namespace), it)| (namespace.as_str(), name.as_str(), it))
    }
}

/// Returns the reference to an object if it is a network. `namespace` is the default.
pub(crate) fn network_of(object: &Value, namespace: &str) -> Option<NetworkRef> {
    let text = |field: &str| Some(object.metadata(field)).filter(|it| !it.is_empty());
    Some(NetworkRef {
        kind: NetworkKind::parse(object["kind"].as_str()?)?,
        namespace: text("namespace").unwrap_or(namespace).to_owned(),
        name: text("name")?.to_owned(),
    })
}

/// Returns the namespace of the definition of a network.
pub(crate) fn target_namespace(network: &Value) -> Option<&str> {
    let given = [
        &network["spec"]["networkNamespace"],
        &network["metadata"]["namespace"],
    ];
    let mut given = given.into_iter().filter_map(Value::as_str);
    given.find(|it| !it.is_empty())
}
