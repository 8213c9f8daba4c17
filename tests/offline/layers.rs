//! The layers of `src`: a module uses only the modules above it in the table of its parent, the
//! rules are pure, the commands are independent, and neither files nor folders form a cycle.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, ensure};

/// The path of a module, such as `["k8s", "cache"]`. The crate's root is empty.
type ModulePath = Vec<String>;

/// The folders whose modules have an order. The first one is `src` itself.
const ORDERED: [&str; 7] = [
    "",
    "rules",
    "rules/rollout",
    "controllers",
    "cli",
    "cli/input",
    "cli/preview",
];

/// The names with which code could wait, reach a cluster, or read a file, a variable or a clock.
const IMPURE: [&str; 15] = [
    "tokio",
    "futures",
    "Client",
    "Api",
    "Mutex",
    "RwLock",
    "fs",
    "File",
    "env",
    "SystemTime",
    "Instant::now",
    "Timestamp::now",
    "Zoned::now",
    "time::now",
    "TimeZone::get",
];

#[test]
fn a_module_uses_only_the_modules_above_it() -> Result<()> {
    let sources = sources()?;
    let mut wrong = Vec::new();
    for folder in ORDERED {
        let parent: ModulePath = folder.split_terminator('/').map(str::to_owned).collect();
        let table = if folder.is_empty() {
            "lib.rs".to_owned()
        } else {
            format!("{folder}/mod.rs")
        };
        let layers = layers(&table)?;
        let position = |path: &ModulePath| {
            let name = path.strip_prefix(&*parent)?.first()?;
            Some(layers.iter().position(|layer| layer == name))
        };
        for (module, source) in &sources {
            let Some(own) = position(module) else {
                continue;
            };
            let own =
                own.with_context(|| format!("{module:?} is missing in the table of src/{table}"))?;
            for import in own_paths(module, source, source) {
                // A part can also use an item of its parent, which has no row.
                let is_module = |path: &ModulePath| sources.contains_key(&path[..=parent.len()]);
                let is_below = |used: Option<usize>| {
                    used.map_or(parent.is_empty() || is_module(&import), |used| used > own)
                };
                if position(&import).is_some_and(is_below) {
                    wrong.push(format!("{} uses {}", module.join("::"), import.join("::")));
                }
            }
        }
    }
    ensure!(
        wrong.is_empty(),
        "a module uses one that is not above it:\n{}",
        wrong.join("\n")
    );
    Ok(())
}

#[test]
fn the_rules_are_pure_and_the_requests_know_no_rule() -> Result<()> {
    let mut wrong = Vec::new();
    for (module, source) in sources()? {
        let found = match module[0].as_str() {
            "rules" => find_impure(&source),
            "k8s" => {
                let mut imports = own_paths(&module, &source, &source).into_iter();
                imports.any(|path| path[0] == "rules").then_some("rules")
            }
            _ => None,
        };
        wrong.extend(found.map(|name| format!("{} uses {name}", module.join("::"))));
    }
    ensure!(wrong.is_empty(), "{}", wrong.join("\n"));
    Ok(())
}

#[test]
fn a_command_uses_neither_another_command_nor_a_controller() -> Result<()> {
    let command = |path: &ModulePath| {
        let names: Vec<&str> = path.iter().map(String::as_str).collect();
        match names[..] {
            ["cli", "commands", name, ..] => Some(name.to_owned()),
            _ => None,
        }
    };
    let sources = sources()?;
    ensure!(sources.keys().any(|module| command(module).is_some()));
    let mut wrong = Vec::new();
    // `cli` and `cli::commands` choose the command.
    for (module, source) in sources
        .iter()
        .filter(|(module, _)| module[0] == "cli" && module.len() > 1)
    {
        let own = command(module);
        let may_choose = module[1..] == ["commands"];
        for import in own_paths(module, source, source) {
            let is_other = command(&import).is_some_and(|used| Some(used) != own) && !may_choose;
            if is_other || import[0] == "controllers" {
                wrong.push(format!("{} uses {}", module.join("::"), import.join("::")));
            }
        }
    }
    ensure!(wrong.is_empty(), "{}", wrong.join("\n"));
    Ok(())
}

#[test]
fn no_controller_uses_another_one() -> Result<()> {
    let controllers = &layers("controllers/mod.rs")?[3..];
    let controller = |path: &ModulePath| {
        let name = path.get(1).filter(|_| path[0] == "controllers")?;
        controllers.iter().position(|it| it == name)
    };
    for (module, source) in &sources()? {
        let Some(own) = controller(module) else {
            continue;
        };
        for import in own_paths(module, source, source) {
            ensure!(
                controller(&import).is_none_or(|used| used == own),
                "{module:?} uses {import:?}"
            );
        }
    }
    Ok(())
}

/// Returns the first name of [`IMPURE`] in the code, outside of its texts.
fn find_impure(source: &str) -> Option<&'static str> {
    let source = source.replace("\\\"", "").replace("'\"'", "");
    let code: Vec<&str> = source.split('"').step_by(2).collect();
    let paths = all_paths(&code.join(" ").replace(".elapsed(", " Instant::now("));
    IMPURE.into_iter().find(|name| {
        let name: Vec<&str> = name.split("::").collect();
        // A variable can have the name of a module.
        let is_named = |path: &&ModulePath| path.len() > 1 || !["env", "fs"].contains(&name[0]);
        let mut paths = paths.iter().filter(is_named);
        paths.any(|path| path.windows(name.len()).any(|part| part == name))
    })
}

#[test]
fn impure_code_is_found() {
    for (code, expected) in [
        ("use std::{fmt, fs};", Some("fs")),
        ("let now = jiff::Timestamp::now();", Some("Timestamp::now")),
        ("use kube::{Client, Resource};", Some("Client")),
        ("since.elapsed()", Some("Instant::now")),
        (
            r#"fn f(now: Timestamp, env: &str) { say("no Client") }"#,
            None,
        ),
    ] {
        assert_eq!(find_impure(code), expected, "{code}");
    }
}

#[test]
#[ignore = "slow: make test-all"]
fn neither_files_nor_folders_import_each_other() -> Result<()> {
    let wrong = find_cycles(&sources()?);
    ensure!(
        wrong.is_empty(),
        "these modules import each other, directly or through the others:\n{}",
        wrong.join("\n")
    );
    Ok(())
}

/// Returns each group of files whose imports form a cycle, and each such group of neighbors with
/// all their parts.
fn find_cycles(sources: &BTreeMap<ModulePath, String>) -> Vec<String> {
    let (mut of_files, mut of_folders) = (Uses::new(), Uses::new());
    for (module, source) in sources {
        let imports = imports(module, source);
        for file in imports.iter().filter_map(|item| find_file(sources, item)) {
            of_files.entry(module).or_default().insert(file);
            if let Some(fork) = module.iter().zip(file).position(|(a, b)| a != b) {
                of_folders
                    .entry(&module[..=fork])
                    .or_default()
                    .insert(&file[..=fork]);
            }
        }
    }
    let groups = &cycles_of(&of_files) | &cycles_of(&of_folders);
    groups.into_iter().collect()
}

type Uses<'a> = BTreeMap<&'a [String], BTreeSet<&'a [String]>>;

fn cycles_of(uses: &Uses<'_>) -> BTreeSet<String> {
    let mut reached = BTreeMap::new();
    for &start in uses.keys() {
        let (mut found, mut next) = (BTreeSet::new(), vec![start]);
        while let Some(file) = next.pop() {
            if uses.contains_key(file) && found.insert(file) {
                next.extend(&uses[file]);
            }
        }
        reached.insert(start, found);
    }
    let groups = reached.iter().filter_map(|(start, found)| {
        let group = found.iter().filter(|file| reached[*file].contains(start));
        let group: Vec<String> = group.map(|file| file.join("::")).collect();
        (group.len() > 1).then(|| group.join(" and "))
    });
    groups.collect()
}

/// Returns the file that defines an item. Follows each `use` that passes the item on.
fn find_file<'a>(
    sources: &'a BTreeMap<ModulePath, String>,
    item: &[String],
) -> Option<&'a ModulePath> {
    let mut paths = (0..=item.len()).rev().map(|length| &item[..length]);
    let (file, source) = paths.find_map(|path| sources.get_key_value(path))?;
    let (uses, _) = split_statements(source, "use ");
    let origin = own_paths(file, source, &uses)
        .into_iter()
        .find(|path| path.last() == item.get(file.len()) && !item.starts_with(path));
    origin.map_or(Some(file), |origin| find_file(sources, &origin))
}

/// Returns the modules in the order of the table in a file of `src`.
fn layers(file: &str) -> Result<Vec<String>> {
    let text = fs::read_to_string(root().join(file))?;
    let rows = text.lines().filter(|line| line.starts_with("//! |"));
    Ok(rows
        .filter_map(|row| row.split('|').nth(1))
        .flat_map(|first_cell| first_cell.split('`').skip(1).step_by(2))
        .map(str::to_owned)
        .collect())
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src")
}

/// Returns the source of each module without comments and tests.
fn sources() -> Result<BTreeMap<ModulePath, String>> {
    let mut sources = BTreeMap::new();
    let mut folders = vec![(root(), ModulePath::new())];
    while let Some((folder, module)) = folders.pop() {
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            let name = path.file_stem().context("no name")?.to_string_lossy();
            let below = |name: &str| [module.as_slice(), &[name.to_owned()]].concat();
            if path.is_dir() {
                folders.push((path.clone(), below(&name)));
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                let module = match &*name {
                    "mod" => module.clone(),
                    "lib" | "main" => continue,
                    name => below(name),
                };
                sources.insert(module, without_tests(&fs::read_to_string(&path)?));
            }
        }
    }
    sources.retain(|module, _| module[0] != "testing" && !module.iter().any(|it| it == "tests"));
    Ok(sources)
}

fn without_tests(source: &str) -> String {
    let code = source.split("#[cfg(test)]\nmod tests {").next();
    let lines = code.unwrap_or_default().lines();
    lines
        .map(|line| line.split("//").next().unwrap_or_default())
        .collect::<Vec<_>>()
        .join("\n")
}

/// Returns the absolute path of each item that a module uses. A `pub use` counts only if the module
/// also uses the item.
fn imports(module: &ModulePath, source: &str) -> Vec<ModulePath> {
    let source = source
        .replace("pub(crate)", "pub")
        .replace("pub(super)", "pub");
    let (exports, code) = split_statements(&source, "pub use ");
    let (_, code) = split_statements(&code, "mod ");
    let names = all_paths(&code);
    let mut found = own_paths(module, &source, &exports);
    found.retain(|export| names.iter().any(|name| name.first() == export.last()));
    found.extend(own_paths(module, &source, &code));
    found
}

/// Returns the statements that begin with `keyword`, and the remaining code.
fn split_statements(source: &str, keyword: &str) -> (String, String) {
    let (mut statements, mut code) = (String::new(), String::new());
    for text in source.split_inclusive(';') {
        let mut starts = text.match_indices(keyword).map(|(at, _)| at);
        let start = starts.find(|&at| !text[..at].ends_with(is_in_name));
        let (before, statement) = text.split_at(start.unwrap_or(text.len()));
        code.push_str(before);
        statements.push_str(statement);
    }
    (statements, code)
}

/// Returns the paths in `text` that begin with `crate`, `super`, `self` or a module that `source`
/// declares, as absolute paths.
fn own_paths(module: &ModulePath, source: &str, text: &str) -> Vec<ModulePath> {
    let is_own = |first: &str| {
        ["crate", "super", "self"].contains(&first) || source.contains(&format!("mod {first};"))
    };
    let paths = all_paths(text).into_iter();
    paths
        .filter(|path| path.len() > 1 && is_own(&path[0]))
        .map(|path| absolute(module, &path))
        .collect()
}

/// Returns all paths in `text`. A single name is also a path.
fn all_paths(mut text: &str) -> Vec<ModulePath> {
    let mut found = Vec::new();
    while let Some(at) = text.find(is_in_name) {
        text = expand(&text[at..], &mut Vec::new(), &mut found);
    }
    found
}

fn is_in_name(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Expands `a::{b, c::d}` at the start of `text` into its paths. Returns the rest of the text.
fn expand<'a>(text: &'a str, prefix: &mut ModulePath, found: &mut Vec<ModulePath>) -> &'a str {
    let text = text.trim_start();
    let depth = prefix.len();
    let mut rest = text;
    if let Some(mut items) = text.strip_prefix('{') {
        loop {
            items = items.trim_start();
            if let Some(end) = items.strip_prefix('}') {
                return end;
            }
            let after = expand(items, prefix, found).trim_start();
            // Skips `,` and `as name`.
            items = after.trim_start_matches(|c: char| c != '}' && c != ',');
            items = items.strip_prefix(',').unwrap_or(items);
            if items.is_empty() {
                return items;
            }
        }
    }
    let end = rest.find(|c| !is_in_name(c)).unwrap_or(rest.len());
    prefix.push(rest[..end].to_owned());
    rest = &rest[end..];
    match rest.strip_prefix("::") {
        Some(next) if next.starts_with(|c| is_in_name(c) || c == '{' || c == '*') => {
            rest = expand(next, prefix, found);
        }
        _ => found.push(prefix.clone()),
    }
    prefix.truncate(depth);
    rest
}

fn absolute(module: &ModulePath, path: &[String]) -> ModulePath {
    let mut base = match path.first().map(String::as_str) {
        Some("crate") => Vec::new(),
        _ => module.clone(),
    };
    let mut names = path;
    while let Some((first, rest)) = names.split_first() {
        match first.as_str() {
            "super" => {
                base.pop();
            }
            "self" | "crate" => {}
            _ => break,
        }
        names = rest;
    }
    base.extend(names.iter().cloned());
    base
}

#[test]
fn imports_are_expanded() {
    let module = vec!["a".to_owned(), "b".to_owned()];
    let source = "mod g; mod l; use crate::{c::{d, E as F}, g::M}; use super::h::I; use std::fmt;
        let x = self::j::k(l::n());";
    let imports = imports(&module, source);
    let imports: Vec<String> = imports.iter().map(|path| path.join("::")).collect();
    let expected = [
        "c::d",
        "c::E",
        "g::M",
        "a::h::I",
        "a::b::j::k",
        "a::b::l::n",
    ];
    assert_eq!(imports, expected);
}

#[test]
fn a_module_and_its_part_can_be_a_pair() {
    let pairs = |parent: &str| {
        let files = [
            ("a", parent),
            ("a::b", "use super::Shared; pub fn run() {}"),
            ("a::c", "mod d; pub use d::Shared;"),
            ("a::c::d", "pub struct Shared;"),
        ];
        let path = |name: &str| name.split("::").map(str::to_owned).collect();
        let sources = files.map(|(name, source)| (path(name), source.to_owned()));
        find_cycles(&sources.into())
    };
    for parent in [
        "mod b; struct Shared; fn f() { b::run() }",
        "mod b; use b::run; struct Shared;",
        "mod b; pub use b::run; struct Shared; fn f() { run() }",
    ] {
        assert_eq!(pairs(parent), ["a and a::b"], "{parent}");
    }
    for parent in [
        "mod b; pub(crate) use b::run; struct Shared;",
        "mod b; mod c; pub use c::Shared; fn f() { b::run() }",
    ] {
        assert!(pairs(parent).is_empty(), "{parent}");
    }
}

#[test]
fn three_files_can_form_a_cycle() {
    let files = [("a", "b"), ("b", "c"), ("c", "a"), ("d", "a")];
    let sources = files.map(|(name, used)| {
        (
            vec![name.to_owned()],
            format!("use crate::{used}::of_{used};"),
        )
    });
    assert_eq!(find_cycles(&sources.into()), ["a and b and c"]);
}

#[test]
fn two_folders_can_form_a_cycle_without_their_files() {
    let files = [
        ("a::x", "use crate::b::y::Y;"),
        ("a::y", ""),
        ("b::x", "use crate::a::y::Y;"),
        ("b::y", ""),
    ];
    let sources = files.map(|(name, source)| {
        (
            name.split("::").map(str::to_owned).collect(),
            source.to_owned(),
        )
    });
    assert_eq!(find_cycles(&sources.into()), ["a and b"]);
}

#[test]
fn nested_exports_lead_to_the_definition() {
    let path = |name: &str| -> ModulePath { name.split("::").map(str::to_owned).collect() };
    let files = [
        ("a", "mod b; pub use b::Item;"),
        ("a::b", "mod c; pub use self::c::Item;"),
        ("a::b::c", "pub struct Item;"),
    ];
    let sources = files
        .map(|(name, source)| (path(name), source.to_owned()))
        .into();
    assert_eq!(
        find_file(&sources, &path("a::Item")),
        Some(&path("a::b::c"))
    );
}
