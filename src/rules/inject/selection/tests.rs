//! Valid and invalid network selections.

use crate::api::annotations::NETWORKS;
use proptest::prelude::*;

use super::*;

/// Returns the selected networks as `namespace/name` or `name`.
fn names(text: &str) -> Vec<String> {
    let selections = parse(NETWORKS, text).unwrap_or_else(|errors| panic!("{text}: {errors:?}"));
    selections
        .networks
        .into_iter()
        .map(|selected| match selected.namespace {
            Some(namespace) => format!("{namespace}/{}", selected.name),
            None => selected.name,
        })
        .collect()
}

/// Returns all errors on one line.
fn errors(text: &str) -> String {
    let errors = parse(NETWORKS, text).expect_err(text);
    let lines: Vec<String> = errors.iter().map(ToString::to_string).collect();
    lines.join("; ")
}

#[test]
fn lists_select_networks() {
    for (text, networks) in [
        ("", vec![]),
        ("foo", vec!["foo"]),
        (" foo , bar ", vec!["foo", "bar"]),
        ("foo,foo", vec!["foo", "foo"]),
        ("ns1/net1@eth0", vec!["ns1/net1"]),
        ("net1@eth0", vec!["net1"]),
        ("ns1/net1,net2", vec!["ns1/net1", "net2"]),
        ("/net1@", vec!["net1"]),
        // For Multus, a text without brackets, braces and quotes is a name.
        ("null", vec!["null"]),
    ] {
        assert_eq!(names(text), networks, "{text}");
    }
}

#[test]
fn empty_elements_are_counted() {
    for (text, networks, blanks) in [
        ("", 0, 0),
        (" ", 0, 1),
        ("foo,", 1, 1),
        (",foo", 1, 1),
        ("foo,\t,,bar", 2, 2),
        (",", 0, 2),
        ("[]", 0, 0),
    ] {
        let selections = parse(NETWORKS, text).unwrap();
        assert_eq!(
            (selections.networks.len(), selections.blanks),
            (networks, blanks),
            "{text}"
        );
    }
}

#[test]
fn an_error_contains_the_element_and_the_reason() {
    for (text, error) in [
        ("a/b/c", "\"a/b/c\": element 1: more than one '/'"),
        ("foo,a@b@c", "\"a@b@c\": element 2: more than one '@'"),
        ("Net_A", "name \"Net_A\" must have 1 to 63"),
        ("a.b", "name \"a.b\" must"),
        ("Ns/a", "namespace \"Ns\" must"),
        ("a@b/c", "namespace \"a@b\" must"),
        ("ns / a", "namespace \"ns \" must"),
        ("ns/", "the name is missing"),
        ("@eth0", "the name is missing"),
        ("foo@0123456789abcdef", "interface \"0123456789abcdef\""),
        ("foo@..", "interface \"..\""),
        ("foo@a:1", "interface \"a:1\""),
        ("foo@a b", "interface \"a b\""),
    ] {
        let found = errors(text);
        assert!(found.contains(error), "{text}: {found}");
    }
    assert_eq!(errors("A,b,C").matches("element").count(), 2);
    assert!(errors(&"a".repeat(64)).contains("must have 1 to 63"));
}

#[test]
fn interface_names_are_those_of_linux() {
    for interface in ["net1.100", "Net1", "0123456789abcde", "a_b", "é", "..."] {
        assert_eq!(names(&format!("foo@{interface}")), ["foo"], "{interface}");
        assert_eq!(
            names(&format!(r#"[{{"name":"foo","interface":"{interface}"}}]"#)),
            ["foo"]
        );
    }
}

#[test]
fn json_selects_networks() {
    for (text, networks) in [
        ("[]", vec![]),
        (r#"[{"name":"foo"}]"#, vec!["foo"]),
        (
            "[\n {\"name\": \"foo\"},\n {\"name\": \"foo\"}\n]",
            vec!["foo", "foo"],
        ),
        (r#"[{"name":"foo","namespace":"ns"}]"#, vec!["ns/foo"]),
        (r#"[{"NAME":"foo","nameSpace":"ns"}]"#, vec!["ns/foo"]),
        (
            r#"[{"name":"foo","namespace":"","interface":""}]"#,
            vec!["foo"],
        ),
        (
            r#"[{"name":"foo","namespace":null,"mac":null,"ips":null,"bandwidth":null}]"#,
            vec!["foo"],
        ),
        (r#"[{"name":"bar","Name":"foo","name":null}]"#, vec!["foo"]),
        (r#"[{"name":"\u0066oo"}]"#, vec!["foo"]),
        (
            r#"[{"name":"vlan.100","namespace":"ns"}]"#,
            vec!["ns/vlan.100"],
        ),
        (r#"[{"name":"foo","unknown":{"a":[1,{}]}}]"#, vec!["foo"]),
    ] {
        assert_eq!(names(text), networks, "{text}");
    }
}

/// The fields of Multus, each with valid and invalid values.
const KNOWN_FIELDS: &[(&str, &[&str], &[&str])] = &[
    (
        "namespace",
        &["\"\"", "null"],
        &["5", "{}", r#""../b""#, r#""A""#],
    ),
    ("interface", &[r#""a""#], &["5", r#""a/b""#]),
    ("interfaceRequest", &[r#""x""#], &["5", r#""a b""#]),
    (
        "mac",
        &[
            r#""""#,
            r#""02:00:00:00:00:01""#,
            r#""02-00-00-00-00-01""#,
            r#""0200.0000.0001""#,
        ],
        &[
            "1",
            r#""02:00:00:00:00""#,
            r#""02:00:00:00:00:0g""#,
            r#""2:0:0:0:0:1""#,
            r#""020000000001""#,
            r#""02:00-00:00:00:01""#,
        ],
    ),
    (
        "infiniband-guid",
        &[r#""c2:11:22:33:44:55:66:77""#],
        &[
            "1",
            r#""c2:11:22:33:44:55:66:7z""#,
            r#""c2:11:22:33:44:55""#,
        ],
    ),
    (
        "ips",
        &[
            "[]",
            r#"["10.1.1.1/24"]"#,
            r#"["10.1.1.1","2001:db8::1/64","fe80::1"]"#,
        ],
        &[
            r#""10.1.1.1""#,
            "[5]",
            r#"["10.1.1"]"#,
            r#"["10.1.1.1/33"]"#,
            r#"["::1/129"]"#,
            r#"["10.1.1.1/+1"]"#,
            r#"["10.1.1.1/"]"#,
            r#"[""]"#,
        ],
    ),
    (
        "default-route",
        &[r#"["10.1.1.1"]"#],
        &["{}", r#"["10.1.1.0/24"]"#, r#"["x"]"#],
    ),
    ("deviceID", &[r#""0000:18:02.5""#], &["7"]),
    (
        "portMappings",
        &[
            "[]",
            "[null]",
            r#"[{"hostPort":80,"ContainerPort":8080,"protocol":"tcp","hostIP":null,"x":{}}]"#,
        ],
        &[
            "{}",
            "[5]",
            r#"[{"hostPort":"80"}]"#,
            r#"[{"hostport":1.5}]"#,
            r#"[{"protocol":6}]"#,
        ],
    ),
    (
        "bandwidth",
        &["{}", r#"{"ingressRate":1,"egressBurst":null,"x":"y"}"#],
        &[
            "[]",
            "1",
            r#"{"ingressRate":"1"}"#,
            r#"{"egressburst":1.5}"#,
        ],
    ),
    ("cni-args", &["{}", r#"{"a":1}"#], &["[]", "1", r#""a""#]),
];

#[test]
fn the_fields_of_multus_must_have_the_right_type() {
    let element = |field: &str, value: &str| format!(r#"[{{"name":"foo","{field}":{value}}}]"#);
    for (field, valid, invalid) in KNOWN_FIELDS {
        for value in *valid {
            assert_eq!(names(&element(field, value)), ["foo"], "{field}: {value}");
        }
        for value in *invalid {
            let found = errors(&element(field, value));
            assert!(
                found.contains(field.trim_end_matches("Request")),
                "{field}: {value}: {found}"
            );
        }
    }
}

#[test]
fn invalid_json_is_an_error() {
    for (text, error) in [
        ("{\"name\":\"foo\"}", "is not a JSON array"),
        ("\"foo\"", "is not a JSON array"),
        ("[{\"name\":\"foo\"}", "is not a JSON array"),
        ("[{\"name\":\"foo\"}] x", "is not a JSON array"),
        ("foo,[bar]", "is not a JSON array"),
        ("[\"foo\"]", "\"\\\"foo\\\"\": element 1: not a JSON object"),
        ("[null]", "\"null\": element 1: not a JSON object"),
        ("[{}]", "the name is missing"),
        (r#"[{"namespace":"default"}]"#, "the name is missing"),
        (r#"[{"name":""}]"#, "the name is missing"),
        (
            r#"[{"name":"foo"},{"name":5}]"#,
            "\"{\\\"name\\\":5}\": element 2: name: \"5\" is not a string",
        ),
        (r#"[{"name":"Foo"}]"#, "name \"Foo\" must have 1 to 253"),
        (r#"[{"name":"a..b"}]"#, "name \"a..b\" must"),
        (r#"[{"name":" foo"}]"#, "name \" foo\" must"),
        (r#"[{"name":"../../x"}]"#, "name \"../../x\" must"),
    ] {
        let found = errors(text);
        assert!(found.contains(error), "{text}: {found}");
    }
}

proptest! {
    #[test]
    fn any_text_is_parsed_without_panic(text in any::<String>()) {
        let _ = parse(NETWORKS, &text);
    }

    #[test]
    fn parsed_names_are_valid(text in r#"[\[\]{}",:@/a-c. 0-9A-Z]{0,40}"#) {
        if let Ok(selections) = parse(NETWORKS, &text) {
            for selected in selections.networks {
                prop_assert!(check_dns_subdomain(&selected.name).is_ok());
                prop_assert!(selected.namespace.is_none_or(|namespace| check_dns_label(&namespace).is_ok()));
            }
        }
    }

    #[test]
    fn deeply_nested_json_is_parsed_without_panic(depth in 0usize..20_000) {
        let _ = parse(NETWORKS, &"[".repeat(depth));
        let _ = parse(NETWORKS, &format!(r#"[{{"name":"a","x":{}{}}}]"#, "[".repeat(depth), "]".repeat(depth)));
    }
}

#[test]
fn the_size_of_an_annotation_is_limited() {
    let many = vec!["a"; 257].join(",");
    let json = format!("[{}]", vec![r#"{"name":"a"}"#; 257].join(","));
    for text in [many, json] {
        let error = "must select at most 256 networks";
        assert!(errors(&text).ends_with(error));
    }
    assert_eq!(names(&vec!["a"; 256].join(",")).len(), 256);
    let error = errors(&"a".repeat(300_000));
    assert!(error.contains("more than 262144 bytes"), "{error}");
}
