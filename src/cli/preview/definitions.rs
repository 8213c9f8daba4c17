//! The networks to which the NetworkAttachmentDefinitions belong. A dump can have the definitions
//! without their networks.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::{
    api::annotations::OWNER_ANNOTATION,
    base::object::ObjectTexts as _,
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
}

/// The definitions by name and namespace, because a network has the name of its definition.
#[derive(Clone, Default)]
pub(crate) struct Definitions(BTreeMap<(String, String), Definition>);

impl Definitions {
    pub(crate) fn insert(&mut self, namespace: &str, name: &str, annotations: &Value) {
        let owner = annotations[OWNER_ANNOTATION].as_str();
        let definition = Definition {
            network: owner
                .and_then(NetworkRef::parse)
                .filter(|it| it.name == name),
            is_lost: false,
        };
        self.0
            .insert((name.to_owned(), namespace.to_owned()), definition);
    }

    /// Records the definition of a stored network, unless another one has its name.
    pub(crate) fn assume(&mut self, namespace: String, network: &NetworkRef) {
        self.0
            .entry((network.name.clone(), namespace))
            .or_insert_with(|| Definition {
                network: Some(network.clone()),
                is_lost: false,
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
