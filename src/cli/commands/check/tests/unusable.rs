//! Tests invalid input, and input with control characters.

use super::*;

#[test]
fn input_that_cannot_be_used_is_an_error() {
    assert!(run(&[], &[]).is_err(), "an empty file");
    assert!(
        run(&[json!({"kind": "Deployment"})], &[]).is_err(),
        "no SR-IOV object"
    );
    assert!(run(&[policy("p", "ens1f0")], &["/nowhere.yaml"]).is_err());
    assert!(run(&[json!({"no": "kind"})], &[]).is_err());
    let state = data_path("seed.yaml").display().to_string();
    assert!(
        command(&["check", &state, "--cluster-state=/nowhere.yaml"])
            .check()
            .is_err()
    );
}

#[test]
fn a_report_does_not_control_the_terminal() {
    let document = Document::new("a\rb.yaml", policy("p\u{1b}[31m\nq", "ens1f0"));
    let mut checker = checker();
    checker.state.ignored.push("node \u{9b}2J".to_owned());
    let report = CheckReport::new(&mut checker, &[document]);
    let text = printed(&report, ReportFormat::Text);
    assert!(
        text.starts_with(
            "a\\rb.yaml: SriovNetworkNodePolicy sriov-network-operator/p\\u001b[31m\\nq: "
        ),
        "{text}"
    );
    assert!(
        !text.contains(|c: char| c.is_control() && c != '\n'),
        "{text:?}"
    );
}

#[test]
fn input_has_a_size_limit() {
    let zeros = ["/dev/zero".into()];
    let error = input::read(&zeros, FileLimit::Objects).unwrap_err();
    assert_eq!(
        error.to_string(),
        "/dev/zero is larger than 64 MiB, which is the limit"
    );
    let large = tempfile::NamedTempFile::new().unwrap();
    large.as_file().set_len((1 << 30) + 1).unwrap();
    let large = large.path().to_str().unwrap();
    let seed = data_path("seed.yaml").display().to_string();
    for (arguments, limit) in [
        (["check", large, "--cluster-state", &seed], "64 MiB"),
        (["check", &seed, "--cluster-state", large], "1024 MiB"),
    ] {
        let error = command(&arguments).check().unwrap_err().to_string();
        assert!(error.contains(large) && error.contains(limit), "{error}");
    }
}
