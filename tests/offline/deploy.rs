//! `make deploy`, `make undeploy` and `make images KEEP_VERSIONS=1`, with stand-ins for kubectl,
//! Helm, the container engine and the clients of a registry.

use std::fs;

use anyhow::{Context, Result, ensure};

use crate::support::cli::Outcome;
use crate::support::manifests::root;
use crate::support::stand_ins::StandIns;

const REPOSITORY: &str = "registry.example.com:5000/sriov-operator";
const TAGGED: &str = "registry.example.com:5000/sriov-operator:7";
const OWN_CHART: (&str, &str) = ("CHART", "sriov-operator-0.1.0");
const OWN_OPERATOR: (&str, &str) = ("OPERATOR", "sriov-network-operator/op sriov-operator");

/// Returns tools for a cluster that the variables `OPERATOR`, `CHART`, `API`, `DRA`, `NODES`,
/// `STATE` and `FAILS` describe.
fn tools() -> Result<StandIns> {
    let tools = StandIns::new()?;
    let fails = r#"[[ -z $FAILS || " $* " != *" $FAILS "* ]] || exit 1"#;
    let kubectl = r#"case $* in
        "config current-context") echo "my lab" ;;
        *--all-namespaces*) echo "=kube-system/dns dns"; [[ -z $OPERATOR ]] || echo "SRIOV_NETWORK_CONFIG_DAEMON_IMAGE=$OPERATOR" ;;
        *"get nodes"*) printf '%s\n' ${NODES-amd64} ;;
        *api-versions) echo "v1 $API" ;;
        *"daemonset sriov-dra-driver"*) echo "$DRA" ;;
    esac"#;
    let helm = r#"[[ $* != *" list "* || -z $CHART ]] || printf -- '- app_version: "1"\n  chart: %s\n  revision: "7"\n  status: %s\n' "$CHART" "${STATE:-deployed}""#;
    let docker = r#"[[ $1 != --version ]] || echo "Docker version 28.2.2, build e6534b4""#;
    let plugin = ("kubectl-sriov", "echo config/default");
    for (name, script) in [
        ("kubectl", kubectl),
        ("helm", helm),
        ("docker", docker),
        plugin,
    ] {
        tools.add(name, &format!("{fails}\n{script}"))?;
    }
    Ok(tools)
}

/// Returns the first call that contains a text, and its position.
fn call<'a>(calls: &'a str, part: &str) -> Result<(usize, &'a str)> {
    let found = calls
        .lines()
        .enumerate()
        .find(|(_, line)| line.contains(part));
    found.with_context(|| format!("{part:?} is missing in {calls}"))
}

fn changes_nothing(calls: &str) -> bool {
    let changes = [" create ", " label ", " apply ", " upgrade ", " uninstall "];
    !changes.iter().any(|change| calls.contains(change))
}

#[test]
fn a_new_installation_gets_the_pushed_image_and_the_recommended_values() -> Result<()> {
    let tools = tools()?;
    let said = tools.run(&format!("make deploy IMAGE={REPOSITORY}"), &[])?;
    ensure!(
        said.succeeded()?
            .starts_with("deploy: the context is my lab")
    );
    let calls = tools.take_calls()?;
    let steps = [
        "docker build ",
        "docker tag",
        "docker push",
        "create namespace",
        "enforce=privileged",
        "apply --server-side",
        "upgrade --install",
        "config/default --timeout",
    ];
    let positions = steps.map(|step| call(&calls, step).ok().map(|(position, _)| position));
    ensure!(positions[0].is_some() && positions.is_sorted(), "{calls}");
    let image = call(&calls, "docker push")?
        .1
        .trim_start_matches("docker push ");
    ensure!(image.starts_with(&format!("{REPOSITORY}:{}-", env!("CARGO_PKG_VERSION"))));
    let (_, install) = call(&calls, "upgrade --install")?;
    ensure!(install.contains("values-recommended.yaml") && install.ends_with(image));
    let is_local = |call: &str| call.starts_with("docker");
    for line in calls.lines().skip(1).filter(|it| !is_local(it)) {
        ensure!(line.contains("context my lab "), "{line}");
    }

    tools
        .run("command -p sleep 1; make deploy", &[("IMAGE", REPOSITORY)])?
        .succeeded()?;
    let calls = tools.take_calls()?;
    ensure!(!call(&calls, "docker push")?.1.ends_with(image), "{calls}");
    Ok(())
}

#[test]
fn the_image_is_built_for_the_nodes() -> Result<()> {
    let tools = tools()?;
    for (nodes, chosen, expected) in [
        ("amd64 amd64", "", "linux/amd64"),
        ("arm64", "", "linux/arm64"),
        ("amd64 arm64", "linux/arm64", "linux/arm64"),
    ] {
        let line = format!("make deploy IMAGE={REPOSITORY} IMAGE_PLATFORM={chosen}");
        tools.run(&line, &[("NODES", nodes)])?.succeeded()?;
        let calls = tools.take_calls()?;
        let (_, build) = call(&calls, "docker build ")?;
        ensure!(
            build.contains(&format!(" --platform {expected} ")),
            "{build}"
        );
    }
    Ok(())
}

#[test]
fn only_make_deploy_builds_with_the_release_profile() -> Result<()> {
    let tools = tools()?;
    for (line, expected) in [("make deploy", Some("release")), ("make image", None)] {
        tools.run(line, &[("IMAGE", REPOSITORY)])?.succeeded()?;
        let calls = tools.take_calls()?;
        let (_, build) = call(&calls, "docker build ")?;
        let profile = build.split(' ').find_map(|it| it.strip_prefix("PROFILE="));
        ensure!(profile == expected, "{build}");
    }
    Ok(())
}

#[test]
fn nothing_is_built_without_one_supported_architecture() -> Result<()> {
    let tools = tools()?;
    for (variable, said) in [
        (
            ("NODES", "arm64 amd64 arm64"),
            "architectures: amd64, arm64.",
        ),
        (("NODES", "s390x"), "failed to build for linux/s390x"),
        (("NODES", ""), "no node reports"),
        (("FAILS", "nodes"), "failed to list the nodes"),
        (("IMAGE_PLATFORM", "x86_64"), "IMAGE_PLATFORM, must be"),
    ] {
        let variables = [("IMAGE", REPOSITORY), variable];
        let error = tools.run("make deploy", &variables)?.failed()?;
        ensure!(error.contains(said), "{variable:?}: {error}");
        let calls = tools.take_calls()?;
        ensure!(
            changes_nothing(&calls) && !calls.contains("docker"),
            "{calls}"
        );
    }
    Ok(())
}

#[test]
fn a_missing_buildx_is_named_before_the_build() -> Result<()> {
    let tools = tools()?;
    tools.add("sudo", r#""$@""#)?;
    for engine in ["docker", "sudo docker"] {
        let variables = [
            ("IMAGE", REPOSITORY),
            ("FAILS", "buildx"),
            ("CONTAINER_ENGINE", engine),
        ];
        let error = tools.run("make deploy", &variables)?.failed()?;
        ensure!(error.contains("failed to find docker buildx"), "{error}");
        let calls = tools.take_calls()?;
        ensure!(
            changes_nothing(&calls) && !calls.contains("docker build "),
            "{calls}"
        );
    }
    Ok(())
}

#[test]
#[ignore = "slow: make test-all"]
fn other_builders_need_no_buildx() -> Result<()> {
    for (engine, version, buildkit) in [
        ("podman", "podman version 3.4.4", ""),
        ("buildah", "buildah version 1.33.7", ""),
        // podman behind a script, and behind a link.
        ("docker", "podman version 3.4.4", ""),
        ("docker", "docker version 3.4.4", ""),
        ("docker", "Docker version 20.10.24", "1"),
    ] {
        let tools = tools()?;
        let script = format!("case $1 in --version) echo {version} ;; buildx) exit 1 ;; esac");
        tools.add(engine, &script)?;
        let variables = [
            ("IMAGE", REPOSITORY),
            ("CONTAINER_ENGINE", engine),
            ("DOCKER_BUILDKIT", buildkit),
        ];
        tools.run("make deploy", &variables)?.succeeded()?;
        call(&tools.take_calls()?, &format!("{engine} push "))?;
    }
    Ok(())
}

#[test]
fn an_upgrade_to_a_pushed_image_builds_nothing_and_keeps_the_values() -> Result<()> {
    let tools = tools()?;
    let digest = format!("{REPOSITORY}@sha256:{}", "0".repeat(64));
    for image in [TAGGED, &digest, "sriov-operator:7"] {
        let variables = [("IMAGE", image), OWN_CHART, OWN_OPERATOR];
        tools.run("make deploy", &variables)?.succeeded()?;
        let calls = tools.take_calls()?;
        let (_, upgrade) = call(&calls, "--reset-then-reuse-values")?;
        ensure!(upgrade.ends_with(image), "{calls}");
        ensure!(
            !calls.contains("docker") && !calls.contains("recommended"),
            "{calls}"
        );
    }
    Ok(())
}

#[test]
fn an_invalid_image_is_named_before_any_call() -> Result<()> {
    let tools = tools()?;
    for image in [
        "",
        "sriov-operator",
        "a/b:",
        "a/B",
        "https://a/b",
        "-a/b",
        "a/b c",
        "a/b:1,operator.replicas=0",
    ] {
        let failed = tools.run("deploy/deploy.sh install", &[("IMAGE", image)])?;
        ensure!(
            failed.code == Some(2) && failed.err.contains("IMAGE is"),
            "{failed:?}"
        );
    }
    ensure!(tools.take_calls()?.is_empty());
    Ok(())
}

#[test]
fn each_unfinished_state_of_the_release_has_a_way_out() -> Result<()> {
    let tools = tools()?;
    let rollback = "rollback sriov-network-operator 7,";
    for (state, said) in [
        ("uninstalling", rollback),
        ("pending-install", rollback),
        ("pending-upgrade", "history sriov-network-operator"),
        ("pending-rollback", "history sriov-network-operator"),
    ] {
        let cluster = [OWN_CHART, OWN_OPERATOR, ("STATE", state)];
        let line = format!("make deploy IMAGE={REPOSITORY}");
        let error = tools.run(&line, &cluster)?.failed()?;
        ensure!(error.contains(said), "{state}: {error}");
        let calls = tools.take_calls()?;
        ensure!(changes_nothing(&calls) && !calls.contains("docker"));
        tools.run("make undeploy", &cluster)?.succeeded()?;
        call(&tools.take_calls()?, " uninstall ")?;
    }
    let cluster = [OWN_CHART, OWN_OPERATOR, ("FAILS", "uninstall")];
    let error = tools.run("make undeploy", &cluster)?.failed()?;
    ensure!(error.contains("--no-hooks") && error.contains(rollback));
    Ok(())
}

#[test]
fn other_installations_stay_untouched() -> Result<()> {
    let tools = tools()?;
    let clusters: [(&[(&str, &str)], &str); 6] = [
        (&[("OPERATOR", "old/op ")], "migrate.md"),
        (&[("CHART", "sriov-network-operator-1.6.0")], "migrate.md"),
        (&[("CHART", "platform-1.0.0")], "another chart"),
        (&[OWN_OPERATOR], "without the Helm release"),
        (
            &[("OPERATOR", "other/op sriov-operator"), OWN_CHART],
            "other/op",
        ),
        (&[("FAILS", "list")], ""),
    ];
    for (cluster, said) in clusters {
        for line in [&format!("make deploy IMAGE={REPOSITORY}"), "make undeploy"] {
            let error = tools.run(line, cluster)?.failed()?;
            ensure!(error.contains(said), "{line}: {error}");
            let calls = tools.take_calls()?;
            ensure!(
                changes_nothing(&calls) && !calls.contains("docker"),
                "{calls}"
            );
        }
    }
    Ok(())
}

#[test]
#[ignore = "slow: make test-all"]
fn a_failed_step_ends_the_installation_with_advice() -> Result<()> {
    let tools = tools()?;
    for (variable, said, is_early) in [
        (("FAILS", "current-context"), "set KUBECONFIG", true),
        (("API", "config.openshift.io/v1"), "openshift.md", true),
        (
            ("CONTAINER_ENGINE", "missing"),
            "set CONTAINER_ENGINE",
            true,
        ),
        (("FAILS", "push"), "failed to push", true),
        (("FAILS", "--help"), "run make install", true),
        (("FAILS", "config/default"), "describe pods", false),
    ] {
        let variables = [("IMAGE", REPOSITORY), variable];
        let error = tools.run("make deploy", &variables)?.failed()?;
        ensure!(error.contains(said), "{variable:?}: {error}");
        ensure!(
            changes_nothing(&tools.take_calls()?) == is_early,
            "{variable:?}"
        );
    }
    Ok(())
}

#[test]
fn undeploy_uninstalls_the_release_if_it_exists() -> Result<()> {
    let tools = tools()?;
    let said = tools.run("make undeploy", &[])?.succeeded()?;
    ensure!(said.contains("not installed") && changes_nothing(&tools.take_calls()?));
    tools
        .run("make undeploy", &[OWN_CHART, OWN_OPERATOR])?
        .succeeded()?;
    call(&tools.take_calls()?, " uninstall sriov-network-operator").map(drop)
}

#[test]
fn undeploy_stops_while_the_dra_driver_runs() -> Result<()> {
    let tools = tools()?;
    let variables = [
        OWN_CHART,
        OWN_OPERATOR,
        ("DRA", "daemonset.apps/sriov-dra-driver"),
    ];
    ensure!(tools.run("make undeploy", &variables)?.succeeded().is_err());
    ensure!(changes_nothing(&tools.take_calls()?));
    Ok(())
}

/// The digest of the manifest `{}`, which the stand-ins of a registry have for each image.
const DIGEST: &str = "sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a";
const IMAGES: &str = r#"images:
  operator: ""
  # A comment stays.
  sriovConfigDaemon: mirror.example.com:5000/daemon:249e2001
  sriovCni: mirror.example.com:5000/cni:v1.0.0@sha256:1234
  ovsCni: ""
  rdmaCni: "example.com/rdma:v1.0.0"
other:
  rdmaCni: stays
"#;

/// Runs a command line in a copy of the repository with these values. Also returns the new values.
fn update_images(tools: &StandIns, line: &str, values: &str) -> Result<(Outcome, String)> {
    let file = tools.path().join("deploy/chart/values.yaml");
    fs::create_dir_all(tools.path().join("deploy/chart"))?;
    fs::write(&file, values)?;
    let copy = "cp --parents Makefile deploy/update-images.sh ~ && cd";
    let outcome = tools.run(&format!("{copy} && {line}"), &[])?;
    Ok((outcome, fs::read_to_string(file)?))
}

#[test]
fn digests_are_added_without_a_new_version() -> Result<()> {
    let expected = IMAGES
        .replace("249e2001", &format!("249e2001@{DIGEST}"))
        .replace(
            r#""example.com/rdma:v1.0.0""#,
            &format!("example.com/rdma:v1.0.0@{DIGEST}"),
        );
    let tools = StandIns::new()?;
    tools.add("crane", &format!("echo {DIGEST}"))?;
    for before in [IMAGES, &expected] {
        let (outcome, values) = update_images(&tools, "make images KEEP_VERSIONS=1", before)?;
        outcome.succeeded()?;
        ensure!(values == expected, "{values}");
        call(&tools.take_calls()?, ":5000/cni:v1.0.0@sha256:1234")?;
    }
    Ok(())
}

/// The workflow relies on this to check that each default image exists.
#[test]
fn each_default_image_is_looked_up() -> Result<()> {
    let tools = StandIns::new()?;
    tools.add("crane", &format!("echo {DIGEST}"))?;
    let chart = fs::read_to_string(root().join("deploy/chart/values.yaml"))?;
    let (outcome, values) = update_images(&tools, "make images KEEP_VERSIONS=1", &chart)?;
    let said = outcome.succeeded()?;
    ensure!(values.replace(&format!("@{DIGEST}"), "") == chart);
    let values: serde_json::Value = serde_saphyr::from_str(&values)?;
    for (name, image) in values["images"].as_object().context("no images")? {
        let image = image.as_str().context("an image is no text")?;
        let is_pinned = image.contains('@') && said.contains(&format!("{name}: {image}\n"));
        ensure!(image.is_empty() || is_pinned, "{name}: {said}");
    }
    Ok(())
}

#[test]
fn an_image_that_is_not_found_is_an_error() -> Result<()> {
    let only_pinned_fails = format!("[[ $2 != *@* ]] && echo {DIGEST}");
    for (client, answer, said, is_unchanged) in [
        ("crane", "echo denied >&2; exit 1", "denied", true),
        ("crane", "exit 1", "daemon:249e2001", true),
        ("crane", "echo Name: table", "rdma:v1.0.0", true),
        ("podman", "", "failed to find crane", true),
        ("crane", &only_pinned_fails, "cni:v1.0.0@sha256:1234", false),
    ] {
        let tools = StandIns::new()?;
        tools.add(client, answer)?;
        let (outcome, values) = update_images(&tools, "make images KEEP_VERSIONS=1", IMAGES)?;
        let error = outcome.failed()?;
        ensure!(error.contains(said), "{client}: {error}");
        ensure!((values == IMAGES) == is_unchanged, "{client}: {values}");
    }
    Ok(())
}

#[test]
fn a_mistyped_option_upgrades_no_image() -> Result<()> {
    let tools = StandIns::new()?;
    tools.add("crane", "")?;
    let (outcome, values) = update_images(&tools, "deploy/update-images.sh --keep", IMAGES)?;
    ensure!(outcome.code == Some(2) && values == IMAGES, "{outcome:?}");
    Ok(())
}
