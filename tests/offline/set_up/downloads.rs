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
/// Makes micromamba name the address of its channel, and print the file `~/settings`.
const CHANNEL: &str = r#"case $1 in
      info) echo '  "https://conda.test/conda-forge/noarch"'; exit ;;
      config) cat ~/settings; exit ;;
    esac"#;
const HELM: &str = "tests/tools/helm/build.sh";

/// Returns a machine with curl and cargo, but without Go and conda.
fn only_curl() -> Result<StandIns> {
    let tools = StandIns::new()?;
    let link = "ln -s \"$(type -P $tool)\" ~/bin";
    let line = format!("for tool in find gzip sha512sum tar; do {link} || exit; done");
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
fn curl_provides_what_conda_lacks_and_a_second_run_asks_no_source() -> Result<()> {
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
        ensure!(calls.is_empty() == is_second, "{calls}");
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
fn without_a_connection_each_source_waits_only_once() -> Result<()> {
    let tools = only_curl()?;
    tools.add("curl", "echo 0.000000; exit 28")?;
    tools.add("micromamba", &format!("{CHANNEL}\n{MICROMAMBA}"))?;
    tools.add("go", GO)?;
    for script in [CONTROL_PLANE, HELM] {
        let programs = download(&tools, script)?;
        ensure!(
            programs.lines().all(|it| it.ends_with(" built")),
            "{programs}"
        );
        let calls = tools.take_calls()?;
        let waits: Vec<_> = calls.lines().filter(|it| it.starts_with("curl ")).collect();
        ensure!(
            waits.len() == 2 && waits[0].contains("--max-time 8 "),
            "{calls}"
        );
        ensure!(waits[1].contains("--connect-timeout 10 "), "{calls}");
        ensure!(!waits[1].contains("--max-time"), "{calls}");
    }
    Ok(())
}

#[test]
fn conda_can_have_a_slow_mirror_or_settings_that_curl_lacks() -> Result<()> {
    for (curl, settings) in [
        ("exit 0", ""),
        ("exit 60", ""),
        ("echo 0.020000; exit 28", ""),
        ("exit 28", "proxy_servers:"),
        ("exit 6", "mirrored_channels:"),
    ] {
        let tools = StandIns::new()?;
        tools.add("curl", curl)?;
        tools.add("micromamba", &format!("{CHANNEL}\n{MICROMAMBA}"))?;
        fs::write(tools.path().join("settings"), settings)?;
        let programs = provided(&tools, &format!("{CONTROL_PLANE} --download etcd"))?;
        ensure!(programs == "etcd etcd=3.4.16\n", "{programs}");
    }
    Ok(())
}

/// Publishes an index with an archive for each version, and returns the command that uses it.
/// `entry` is a format of `printf` for the version, the file, the checksum and the address.
fn publish_index(tools: &StandIns, name: &str, versions: &str, entry: &str) -> Result<String> {
    let line = r#"set -e; cd ~/web; for version in $VERSIONS; do
          file=envtest-v$version-linux-amd64.tar.gz
          echo "echo $version" | tee etcd >kube-apiserver; tar -czf "$file" etcd kube-apiserver
          printf "$ENTRY" "v$version" "$file" "$(sha512sum <"$file" | cut -c-128)" "test://$file"
        done >"$NAME""#;
    let variables = [("NAME", name), ("VERSIONS", versions), ("ENTRY", entry)];
    tools.run(line, &variables)?.succeeded()?;
    Ok(format!("ENVTEST_INDEX=test://{name} {CONTROL_PLANE} etcd"))
}

#[test]
fn envtest_index_gives_the_pinned_release_or_else_the_newest() -> Result<()> {
    let tools = only_curl()?;
    let yaml = "  %s:\n    %s:\n      hash: %s # no hash here\n      selfLink: %s\r\n";
    let json = r#""%s":{"%s":{"hash":"%s","selfLink":"%s"}},"#;
    for (name, versions, entry, expected) in [
        ("pinned", "1.35.0 1.36.2 1.38.0", yaml, "1.36.2"),
        ("other", "1.38.10 1.38.9 1.39.0-rc.0", yaml, "1.38.10"),
        ("json", "1.37.0 1.35.0", json, "1.37.0"),
    ] {
        let line = publish_index(&tools, name, versions, entry)?;
        for downloads in [2, 0] {
            let programs = download(&tools, &line)?;
            ensure!(programs == format!("etcd {expected}\n"), "{programs}");
            ensure!(tools.take_calls()?.lines().count() == downloads);
        }
    }
    Ok(())
}

#[test]
fn envtest_index_needs_the_right_checksum() -> Result<()> {
    let tools = only_curl()?;
    for (entry, said) in [
        ("%s: {%s: {hash: 0%s, selfLink: %s}}", "but must be 0"),
        ("%s: {%s: {md5: %s, selfLink: %s}}", "lists no release"),
        ("<html>", "lists no release"),
    ] {
        let line = publish_index(&tools, "index", "1.38.0", entry)? + " --download";
        let error = tools.run(&in_copy(&line), &[])?.failed()?;
        ensure!(error.contains(said), "{error}");
    }
    Ok(())
}
