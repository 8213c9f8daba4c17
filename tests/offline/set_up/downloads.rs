//! The downloads with curl. A copy of the scripts pins the checksums of small files, which a
//! stand-in for curl serves.

use std::fs;

use anyhow::{Result, ensure};

use super::{CONTROL_PLANE, GO, MICROMAMBA, provided};
use crate::support::manifests::root;
use crate::support::stand_ins::StandIns;

/// Copies the scripts, and publishes each release with programs that print its name.
const PUBLISH: &str = r#"set -e; pins=$PWD/tests/tools/releases.txt
    mkdir -p ~/'a b'/tests; cp -R tests/tools ~/'a b'/tests; cd
    grep -v '^#' "$pins" | while read -r name architecture address checksum; do
      file=web/${address#*://}
      case $name in
        envtest) programs=(controller-tools/envtest/{etcd,kube-apiserver,kubectl}) ;;
        helm?) programs=("linux-$architecture/helm") ;;
        *) programs=("$file") ;;
      esac
      mkdir -p "${file%/*}" "${programs%/*}"
      for program in "${programs[@]}"; do echo "echo $name-$architecture" >"$program"; done
      [[ -e $file ]] || tar -czf "$file" "${programs[@]}"
      checksum=$("sha$((${#checksum} * 4))sum" <"$file")
      echo "$name $architecture $address ${checksum%% *}"
    done >'a b'/tests/tools/releases.txt"#;
const CURL: &str = r#"while [[ $1 != --output ]]; do shift; done
    file=$2 address=${*: -1}; cat ~/web/"${address#*://}" >"$file" || exit 22"#;
const HELM: &str = "tests/tools/helm/build.sh";

/// Returns a machine with curl and cargo, but without Go and conda.
fn only_curl() -> Result<StandIns> {
    let tools = StandIns::new()?;
    let link = "ln -s \"$(type -P $tool)\" ~/bin";
    let line = format!("for tool in gzip sha512sum tar; do {link} || exit; done");
    let path = std::env::var("PATH")?;
    tools.run(&line, &[("PATH", &path)])?.succeeded()?;
    tools.run(PUBLISH, &[])?.succeeded()?;
    tools.add("curl", CURL)?;
    tools.add("cargo", "")?;
    Ok(tools)
}

/// Returns a command line that runs in the copy, whose path has a blank.
fn in_copy(line: &str) -> String {
    format!(r#"cd ~/'a b'; export XDG_CACHE_HOME="$PWD" HOSTTYPE=x86_64; {line}"#)
}

fn download(tools: &StandIns, script: &str) -> Result<String> {
    provided(tools, &in_copy(&format!("{script} --download")))
}

#[test]
fn each_release_is_pinned_for_both_architectures() -> Result<()> {
    let text = fs::read_to_string(root().join("tests/tools/releases.txt"))?;
    let lines = text.lines().filter(|it| !it.starts_with('#'));
    let pins: Vec<_> = lines.filter_map(|it| it.rsplit_once(' ')).collect();
    ensure!(pins.len() == 8);
    for pair in pins.chunks(2) {
        ensure!(pair[0].0.replace("amd64", "arm64") == pair[1].0, "{pair:?}");
        ensure!(pair[0].1 != pair[1].1, "{pair:?}");
    }
    for (release, checksum) in pins {
        ensure!(release.contains(" https://"), "{release}");
        ensure!([64, 128].contains(&checksum.len()), "{release}");
    }
    Ok(())
}

#[test]
fn curl_alone_provides_each_program_on_both_architectures() -> Result<()> {
    let tools = only_curl()?;
    tools.add("git", "")?;
    tools.add("cc", "")?;
    tools.run("tests/tools/tools.sh", &[])?.succeeded()?;
    for (machine, it) in [("x86_64", "amd64"), ("aarch64", "arm64")] {
        let programs = download(&tools, &format!("HOSTTYPE={machine} {CONTROL_PLANE}"))?
            + &download(&tools, &format!("HOSTTYPE={machine} {HELM}"))?;
        let expected = format!(
            "etcd envtest-{it}\nkube-apiserver envtest-{it}\n\
            kube-controller-manager kube-controller-manager-{it}\nkubectl envtest-{it}\n\
            helm3 helm3-{it}\nhelm4 helm4-{it}\n"
        );
        ensure!(programs == expected, "{programs}");
    }
    tools.add("go", GO)?;
    let programs = download(&tools, &format!("HOSTTYPE=riscv64 {CONTROL_PLANE} etcd"))?;
    ensure!(programs == "etcd built\n", "{programs}");
    Ok(())
}

#[test]
fn an_old_go_does_not_prevent_the_download_of_envtest() -> Result<()> {
    let tools = only_curl()?;
    tools.add("go", &format!("[[ $1 == version ]] || exit 1\n{GO}"))?;
    let line = format!("GOTOOLCHAIN=local {CONTROL_PLANE} etcd");
    ensure!(download(&tools, &line)? == "etcd envtest-amd64\n");
    let calls = tools.take_calls()?;
    ensure!(calls.lines().count() == 1, "{calls}");
    Ok(())
}

#[test]
fn curl_provides_what_conda_lacks_and_a_second_run_downloads_nothing() -> Result<()> {
    let tools = only_curl()?;
    let lacks = "[[ $1 == create && $* != *etcd=* && $* != *helm=4* ]] || exit 1";
    tools.add("micromamba", &format!("{lacks}\n{MICROMAMBA}"))?;
    tools.add("go", GO)?;
    for is_second in [false, true] {
        let programs =
            download(&tools, &format!("{CONTROL_PLANE} etcd kubectl"))? + &download(&tools, HELM)?;
        let expected = "etcd envtest-amd64\nkubectl kubernetes-client=1.34.3\n\
            helm3 kubernetes-helm=3.19.0\nhelm4 helm4-amd64\n";
        ensure!(programs == expected, "{programs}");
        let calls = tools.take_calls()?;
        ensure!(calls.contains("curl ") != is_second, "{calls}");
        ensure!(calls.contains("kubernetes-client") != is_second, "{calls}");
    }
    Ok(())
}

#[test]
fn a_wrong_checksum_or_a_broken_transfer_leaves_nothing_in_the_cache() -> Result<()> {
    let tools = only_curl()?;
    for (fault, said) in [
        (r#"echo >>"$file""#, "the checksum of https://"),
        (r#"echo part >"$file"; exit 18"#, "exit code 18"),
    ] {
        tools.add("curl", &format!("{CURL}\n{fault}"))?;
        for program in ["etcd", "kube-controller-manager", "helm"] {
            let line = format!("tests/tools/set-up.sh {program} -- cargo build");
            let run = tools.run(&in_copy(&line), &[])?;
            ensure!(run.code == Some(2) && run.err.contains(said), "{run:?}");
            ensure!(!tools.take_calls()?.contains("cargo build"));
            let left = fs::read_dir(tools.path().join("a b/sriov-operator"))?.next();
            ensure!(left.is_none(), "{left:?}");
        }
    }
    Ok(())
}

#[test]
fn without_a_connection_go_builds_the_programs() -> Result<()> {
    let tools = only_curl()?;
    tools.add("curl", "exit 28")?;
    tools.add("micromamba", "exit 1")?;
    tools.add("go", GO)?;
    for script in [CONTROL_PLANE, HELM] {
        let programs = download(&tools, script)?;
        ensure!(
            programs.lines().all(|it| it.ends_with(" built")),
            "{programs}"
        );
    }
    Ok(())
}
