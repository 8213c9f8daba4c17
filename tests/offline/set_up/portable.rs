//! The scripts work in each locale, without GNU's core tools, and in a path with a blank.

use anyhow::{Result, ensure};

use super::{CONTROL_PLANE, provided, tools};

/// In uutils 0.8, `sort` follows the locale and ignores `_`, but `comm` compares bytes.
#[test]
fn the_tests_run_although_sort_and_comm_disagree_about_the_locale() -> Result<()> {
    let tools = tools()?;
    tools.add("nproc", "echo 1")?;
    let sort = r#"[[ ${LC_ALL:-$LANG} == C ]] || set -- -d "$@"; LC_ALL=C command -p sort "$@""#;
    tools.add("sort", sort)?;
    let comm = r#"export LC_ALL=C; cat "$2" >~/left; cat "$3" >~/right
        sort -c ~/left && sort -c ~/right && command -p comm "$1" ~/left ~/right"#;
    tools.add("comm", comm)?;
    let harness = r#"case $* in
          *--list)
            awk '/^cluster/ { print $1 ": test" }' tests/tools/core.txt
            printf 'cluster::%s: test\n' a_pod an_invalid_policy ;;
          *--format*) echo "test result: ok. 1 passed; 0 failed; in ${LC_ALL:-$LANG}" ;;
        esac"#;
    tools.add("cargo", harness)?;
    let run = tools.run("tests/tools/run.sh core", &[("LANG", "en_US.UTF-8")])?;
    let said = run.succeeded()?;
    ensure!(said.contains(" 2 cluster tests"), "{said}");
    ensure!(said.contains("in en_US.UTF-8"), "{said}");
    Ok(())
}

/// In uutils 0.8, `tee` ends after its first short read.
#[test]
fn the_whole_output_of_the_tests_counts_although_tee_ends_early() -> Result<()> {
    let tools = tools()?;
    tools.add("tee", r#"read -r line; echo "$line""#)?;
    let output = "running 3 tests\n..i\n\ntest result: ok. 2 passed; 0 failed;\n";
    let harness = format!("[[ $* != *--format* ]] || printf '{output}'");
    tools.add("cargo", &harness)?;
    let run = tools.run("TIER=unit THREADS=1 tests/tools/run.sh", &[])?;
    let said = run.succeeded()?;
    ensure!(said.contains(output), "{said}");
    ensure!(said.contains("2 passed, 0 failed"), "{said}");
    Ok(())
}

#[test]
fn no_script_gives_a_long_option_to_a_core_tool() -> Result<()> {
    let names = "base64|comm|cp|cut|date|head|install|ln|mkdir|mktemp|mv|rm|sed|sha[0-9]+sum|sort\
        |tail|timeout|tr|xargs";
    let line = format!(
        r"shopt -s globstar; grep -nE '(^|[|&;(]) *({names})( -[[:alnum:]]+)* (--[a-z]|-T)' \
            Makefile .ci/* {{deploy,docs,tests}}/**/*.sh"
    );
    let search = tools()?.run(&line, &[])?;
    ensure!(search.code == Some(1), "{search:?}");
    Ok(())
}

#[test]
fn the_clone_the_cache_and_the_tools_can_have_a_blank_in_their_paths() -> Result<()> {
    let tools = tools()?;
    let copy = "mkdir -p ~/'a b'/tests && cp -R tests/tools ~/'a b'/tests && ln -s ~/bin ~/'a b'";
    tools.run(copy, &[])?.succeeded()?;
    let enter = r#"cd ~/'a b'; export XDG_CACHE_HOME="$PWD" TMPDIR="$PWD" PATH="$PWD/bin""#;
    for (option, expected) in [("--download", "etcd etcd=3.4.16\n"), ("", "etcd built\n")] {
        let programs = provided(&tools, &format!("{enter}; {CONTROL_PLANE} {option} etcd"))?;
        ensure!(programs == expected, "{programs}");
    }
    Ok(())
}

#[test]
fn make_accepts_a_blank_in_the_install_root_and_in_the_path_of_the_engine() -> Result<()> {
    let tools = tools()?;
    tools.add("git", "")?;
    tools.add("cargo", r#"[[ ${*: -1} == "$HOME/a b" ]]"#)?;
    tools.add("podman", "")?;
    let line = "ln -s ~/bin ~/'a b'; PATH=~/'a b' make install image 'INSTALL_ROOT=~/a b'";
    tools.run(line, &[])?.succeeded()?;
    ensure!(tools.take_calls()?.contains("podman build"));
    Ok(())
}
