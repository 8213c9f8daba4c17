//! The procedures whose failure hurts. Each test runs the commands of the pages with the real Helm
//! and kubectl.

mod certificates;
mod outage;
mod release;
mod restore;
