//! The order of the guards. The simulation and the tests with the mock API server cover their
//! rules.

use super::GUARDS;

#[test]
fn the_architecture_page_lists_the_guards_in_their_order() {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/develop/architecture.md");
    let page = std::fs::read_to_string(page).unwrap();
    let (_, table) = page.split_once("| guard |").unwrap();
    let rows = table
        .lines()
        .skip(2)
        .take_while(|line| line.starts_with('|'));
    let listed: Vec<&str> = rows
        .map(|row| row.split('|').nth(1).unwrap().trim())
        .collect();
    let names: Vec<&str> = GUARDS
        .iter()
        .map(|(name, _)| *name)
        .chain(["rest"])
        .collect();
    assert_eq!(listed, names);
}
