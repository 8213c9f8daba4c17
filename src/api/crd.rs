//! Creates the CRDs from the types.
//!
//! schemars writes a JSON schema, but the API server needs a structural OpenAPI v3 schema.
//! `structural` removes titles, nulls, and the formats that the CRDs of the upstream operator do
//! not have.

use kube::Resource;
use schemars::{JsonSchema, generate::SchemaSettings};
use serde_json::{Map, Value, json};

use super::{
    GROUP, OVSNetwork, OVSNetworkSpec, SriovIBNetwork, SriovIBNetworkSpec, SriovNetwork,
    SriovNetworkNodePolicy, SriovNetworkNodePolicySpec, SriovNetworkNodeState,
    SriovNetworkNodeStateSpec, SriovNetworkNodeStateStatus, SriovNetworkPoolConfig,
    SriovNetworkPoolConfigSpec, SriovNetworkSpec, SriovOperatorConfig, SriovOperatorConfigSpec,
    VERSION,
    condition::{ConditionsStatus, MatchedNodesStatus},
    operator_config::SriovOperatorConfigStatus,
};

/// Marks an integer that keeps the format `int64`. schemars writes a format for every integer, but
/// the CRDs of the upstream operator have it only for `observedGeneration`.
pub(super) const INT64_MARKER: &str = "x-int64";

/// The category of all kinds, for `kubectl get sriov`.
const CATEGORY: &str = "sriov";

/// The name, the type and the JSON path of a printer column.
type PrinterColumn = (&'static str, &'static str, &'static str);

/// Creates a column with a field of a condition.
const fn condition(name: &'static str, path: &'static str) -> PrinterColumn {
    (name, "string", path)
}

const READY: PrinterColumn = condition("Ready", r#".status.conditions[?(@.type=="Ready")].status"#);
const PROGRESSING: PrinterColumn = condition(
    "Progressing",
    r#".status.conditions[?(@.type=="Progressing")].status"#,
);
const DEGRADED: PrinterColumn = condition(
    "Degraded",
    r#".status.conditions[?(@.type=="Degraded")].status"#,
);
const AGE: PrinterColumn = ("Age", "date", ".metadata.creationTimestamp");
const MATCHED_NODES_COLUMNS: [PrinterColumn; 6] = [
    ("Matched", "integer", ".status.matchedNodeCount"),
    ("Ready Nodes", "integer", ".status.readyNodeCount"),
    READY,
    PROGRESSING,
    DEGRADED,
    AGE,
];
const RESOURCE: PrinterColumn = ("Resource", "string", ".spec.resourceName");
const VLAN: PrinterColumn = ("VLAN", "integer", ".spec.vlan");
const NETWORK_NAMESPACE: PrinterColumn = ("Network Namespace", "string", ".spec.networkNamespace");
/// The columns of a spec follow the age, because an empty cell would move the later columns for
/// scripts that split a line into words.
const POLICY_SPEC_COLUMNS: [PrinterColumn; 3] = [
    RESOURCE,
    ("VFs", "integer", ".spec.numVfs"),
    ("Priority", "integer", ".spec.priority"),
];
const ETHERNET_NETWORK_COLUMNS: [PrinterColumn; 5] =
    [READY, AGE, RESOURCE, NETWORK_NAMESPACE, VLAN];
const NODE_STATE_COLUMNS: [PrinterColumn; 11] = [
    ("Sync Status", "string", ".status.syncStatus"),
    (
        "Desired Sync State",
        "string",
        r".metadata.annotations.sriovnetwork\.openshift\.io/desired-state",
    ),
    (
        "Current Sync State",
        "string",
        r".metadata.annotations.sriovnetwork\.openshift\.io/current-state",
    ),
    READY,
    PROGRESSING,
    DEGRADED,
    condition(
        "Draining",
        r#".status.conditions[?(@.type=="Draining")].status"#,
    ),
    condition("Phase", r#".status.conditions[?(@.type=="Phase")].reason"#),
    condition(
        "Reason",
        r#".status.conditions[?(@.type=="Progressing")].reason"#,
    ),
    AGE,
    // Only a node with a fault has this condition, so the column is the last one.
    condition(
        "Impaired",
        r#".status.conditions[?(@.type=="Impaired")].reason"#,
    ),
];

/// Returns the CRDs, sorted by name.
pub fn all() -> Vec<Value> {
    vec![
        crd::<OVSNetwork, OVSNetworkSpec, ConditionsStatus>(
            "A network that pods attach to through virtual functions behind an Open vSwitch bridge.",
            &["ovsnet"],
            &ETHERNET_NETWORK_COLUMNS,
        ),
        crd::<SriovIBNetwork, SriovIBNetworkSpec, ConditionsStatus>(
            "An InfiniBand network that pods attach to through virtual functions.",
            &["sriovibnet"],
            &[READY, AGE, RESOURCE, NETWORK_NAMESPACE],
        ),
        crd::<SriovNetworkNodePolicy, SriovNetworkNodePolicySpec, MatchedNodesStatus>(
            "Creates virtual functions on the selected NICs of the selected nodes, and offers them as a resource.",
            &["sriovpolicy", "snnp"],
            &[MATCHED_NODES_COLUMNS.as_slice(), &POLICY_SPEC_COLUMNS].concat(),
        ),
        node_state_crd(),
        crd::<SriovNetworkPoolConfig, SriovNetworkPoolConfigSpec, MatchedNodesStatus>(
            "Settings for a pool of nodes: the number of concurrent drains, the RDMA mode and the \
             OVS hardware offload.",
            &["sriovpool"],
            &MATCHED_NODES_COLUMNS,
        ),
        crd::<SriovNetwork, SriovNetworkSpec, ConditionsStatus>(
            "An Ethernet network that pods attach to through virtual functions.",
            &["sriovnet"],
            &ETHERNET_NETWORK_COLUMNS,
        ),
        crd::<SriovOperatorConfig, SriovOperatorConfigSpec, SriovOperatorConfigStatus>(
            "Configures the components that the operator deploys. The operator reads only the \
             object named default in its namespace.",
            &["sriovconfig"],
            &[READY, AGE],
        ),
    ]
}

/// Creates the CRD of node states, whose status keeps unknown fields. The config daemon uses
/// server-side apply, so one undeclared field would fail each report.
fn node_state_crd() -> Value {
    let mut crd =
        crd::<SriovNetworkNodeState, SriovNetworkNodeStateSpec, SriovNetworkNodeStateStatus>(
            "The SR-IOV state of the node of the same name.",
            &["sriovstate", "snns"],
            &NODE_STATE_COLUMNS,
        );
    let schema = &mut crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
    keep_unknown_fields(&mut schema["properties"]["status"]);
    crd
}

fn keep_unknown_fields(schema: &mut Value) {
    if let Some(items) = schema.get_mut("items") {
        keep_unknown_fields(items);
    } else if let Some(Value::Object(fields)) = schema.get_mut("properties") {
        fields.values_mut().for_each(keep_unknown_fields);
        schema["x-kubernetes-preserve-unknown-fields"] = true.into();
    }
}

/// Creates the CRD of one kind.
fn crd<K, Spec, Status>(description: &str, short_names: &[&str], columns: &[PrinterColumn]) -> Value
where
    K: Resource<DynamicType = ()>,
    Spec: JsonSchema,
    Status: JsonSchema,
{
    let kind = K::kind(&());
    let plural = K::plural(&());
    let columns: Vec<Value> = columns.iter().map(column).collect();
    let mut version = json!({
        "name": VERSION,
        "served": true,
        "storage": true,
        "schema": {"openAPIV3Schema": {
            "description": description,
            "type": "object",
            "properties": {
                "apiVersion": {"type": "string", "description": "Version of the schema of this object."},
                "kind": {"type": "string", "description": "Kind of this object."},
                "metadata": {"type": "object"},
                "spec": schema::<Spec>(),
                "status": schema::<Status>(),
            },
        }},
        "subresources": {"status": {}},
    });
    if !columns.is_empty() {
        version["additionalPrinterColumns"] = Value::Array(columns);
    }
    json!({
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {
            "name": format!("{plural}.{GROUP}"),
            // The deletion of a CRD deletes its objects, so Flux must keep it, as Helm does.
            "annotations": {"kustomize.toolkit.fluxcd.io/prune": "disabled"},
        },
        "spec": {
            "group": GROUP,
            "names": {
                "categories": [CATEGORY],
                "kind": kind,
                "listKind": format!("{kind}List"),
                "plural": plural,
                "shortNames": short_names,
                "singular": kind.to_lowercase(),
            },
            "scope": "Namespaced",
            "versions": [version],
        },
    })
}

fn column((name, type_, path): &PrinterColumn) -> Value {
    let mut column = json!({"name": name, "type": type_, "jsonPath": path});
    // The annotations are details of the drain protocol. kubectl prints them only with `-o wide`.
    if path.starts_with(".metadata.annotations") {
        column["priority"] = 1.into();
    }
    column
}

fn schema<T: JsonSchema>() -> Value {
    let settings = SchemaSettings::draft07().with(|settings| {
        settings.meta_schema = None;
        settings.inline_subschemas = true;
    });
    structural(
        settings
            .into_generator()
            .into_root_schema_for::<T>()
            .to_value(),
    )
}

/// Rewrites a JSON schema into a structural one, recursively.
fn structural(schema: Value) -> Value {
    match schema {
        Value::Object(object) => Value::Object(structural_object(object)),
        other => other,
    }
}

fn structural_object(mut object: Map<String, Value>) -> Map<String, Value> {
    if let Some(inner) = optional_inner(&object) {
        object.remove("anyOf");
        for (key, value) in inner {
            object.entry(key).or_insert(value);
        }
    }
    for dropped in ["title", "$schema"] {
        object.remove(dropped);
    }
    if object.get("default").is_some_and(Value::is_null) {
        object.remove("default");
    }
    let keep_int64 = object.remove(INT64_MARKER).is_some();
    if object
        .get("format")
        .is_some_and(|format| format != "date-time" && !(keep_int64 && format == "int64"))
    {
        object.remove("format");
    }
    if let Some(Value::Array(types)) = object.get_mut("type") {
        types.retain(|type_| type_ != "null");
        if let [only] = types.as_slice() {
            let only = only.clone();
            object.insert("type".into(), only);
        }
    }
    for (key, value) in &mut object {
        match (key.as_str(), value) {
            ("properties", Value::Object(properties)) => {
                for property in properties.values_mut() {
                    *property = structural(property.take());
                }
            }
            ("items" | "additionalProperties", inner) => *inner = structural(inner.take()),
            _ => {}
        }
    }
    object
}

/// Returns the schema inside an `Option`. schemars writes `anyOf: [inner, null]` for a type that is
/// not a primitive.
fn optional_inner(object: &Map<String, Value>) -> Option<Map<String, Value>> {
    let any_of = object.get("anyOf")?.as_array()?;
    match any_of.as_slice() {
        [Value::Object(inner), Value::Object(null)]
            if null.get("type").is_some_and(|type_| type_ == "null") =>
        {
            Some(inner.clone())
        }
        _ => None,
    }
}
