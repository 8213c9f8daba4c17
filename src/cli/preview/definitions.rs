//! The networks to which the NetworkAttachmentDefinitions belong. A dump can have the definitions
//! without their networks.

use std::collections::{BTreeMap, BTreeSet};

use ipnet::IpNet;
use serde_json::Value;

use crate::{
    api::annotations::{OWNER_ANNOTATION, RESOURCE_ANNOTATION},
    base::{
        object::ObjectTexts as _,
        text::{MAX_LINE, ShortList, shorten},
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
    /// The segment of the stored version, and that of the last version.
    segments: Option<[Segment; 2]>,
}

/// The resource, the VLAN, the trunk and the subnets, in which pods must agree to reach each other.
type Segment = [Box<str>; 4];

impl Definition {
    /// Returns the old and the new parts, if new pods can be separated from the running ones.
    pub(crate) fn changed_segment(&self) -> Option<[String; 2]> {
        let [old, new] = self
            .segments
            .as_ref()
            .filter(|[old, new]| old != new && !self.is_lost)?;
        let changed = old.iter().zip(new).filter(|(old, new)| old != new);
        let (old, new): (Vec<&str>, Vec<&str>) = changed.map(|(old, new)| (&**old, &**new)).unzip();
        Some([old, new].map(|it| it.join(" and ")))
    }
}

fn describe_segment(definition: &Value) -> Option<Segment> {
    let config: Value = serde_json::from_str(definition["spec"]["config"].as_str()?).ok()?;
    let plugin = config["plugins"].get(0).unwrap_or(&config);
    let resource = definition
        .annotation(RESOURCE_ANNOTATION)
        .and_then(|it| it.rsplit('/').next());
    let is_outer = plugin["vlanProto"]
        .as_str()
        .is_some_and(|it| it.eq_ignore_ascii_case("802.1ad"));
    let vlan = plugin["vlan"].as_u64().filter(|id| *id > 0);
    let mut subnets = BTreeSet::new();
    add_subnets(&plugin["ipam"], &mut subnets);
    let subnets: ShortList = subnets.into_iter().collect();
    let parts = [
        ("resource", resource.map(str::to_owned)),
        (
            "VLAN",
            vlan.map(|id| format!("{id}{}", if is_outer { " with 802.1ad" } else { "" })),
        ),
        ("trunk", plugin.get("trunk").map(Value::to_string)),
        ("subnet", (!subnets.is_empty()).then(|| subnets.join(", "))),
    ];
    Some(parts.map(|(noun, value)| match value {
        Some(value) => format!("the {noun} {}", shorten(&value, MAX_LINE)).into(),
        None => format!("no {noun}").into(),
    }))
}

/// Adds the subnets of host-local and of Whereabouts, which can be in lists of ranges.
fn add_subnets(ipam: &Value, subnets: &mut BTreeSet<IpNet>) {
    let range = ipam["range"].as_str().or(ipam["subnet"].as_str());
    let subnet = range.and_then(|it| it.rsplit('-').next()?.parse::<IpNet>().ok());
    subnets.extend(subnet.map(|it| it.trunc()));
    for list in [ipam, &ipam["ranges"], &ipam["ipRanges"]] {
        for range in list.as_array().into_iter().flatten() {
            add_subnets(range, subnets);
        }
    }
}

/// The definitions by name and namespace, because a network has the name of its definition.
#[derive(Clone, Default)]
pub(crate) struct Definitions(BTreeMap<(String, String), Definition>);

impl Definitions {
    pub(crate) fn insert(&mut self, namespace: &str, name: &str, object: &Value) {
        let key = (name.to_owned(), namespace.to_owned());
        let owner = object["metadata"]["annotations"][OWNER_ANNOTATION].as_str();
        let segment = describe_segment(object);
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
