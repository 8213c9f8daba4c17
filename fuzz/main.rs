//! Fuzz tests for the stable compiler. Each target is a function that panics if the operator
//! handles an input wrongly.
//!
//! proptest creates the inputs from recorded objects, and finds the shortest input that fails.
//! Every test run includes a few inputs. `FUZZ_CASES` sets their number for each target.
//!
//! If a target fails, add a unit test with the input beside the wrong code.

#![allow(clippy::disallowed_methods, reason = "real processes run in real time")]
#![allow(
    clippy::unwrap_used,
    clippy::panic,
    reason = "a target fails by a panic, as tests do"
)]

mod corpus;
mod files;
mod targets;
mod world;

use proptest::prelude::*;

use corpus::{changes, mangled, mutated, texts};

/// The number of inputs for each target in an ordinary test run.
const FEW: u32 = 64;

fn bounded() -> ProptestConfig {
    let cases = std::env::var("FUZZ_CASES").ok();
    let cases = cases.and_then(|text| text.parse().ok()).unwrap_or(FEW);
    ProptestConfig {
        cases,
        // It takes long to find the shortest input if a recorded object has many changes.
        max_shrink_iters: 2_000,
        failure_persistence: None,
        ..ProptestConfig::default()
    }
}

/// The control character in the name makes the JSON invalid, and the answer has the decoded uid.
#[test]
fn an_invalid_review_with_an_escape_in_its_uid() {
    let review = b"{\"apiVersion\":\"admission.k8s.io/v1\",\"kind\":\"AdmissionReview\",\
        \"request\":{\"dryRun\":0,\"name\":\"\x01\",\"uid\":\"\\u0000\"}}";
    targets::review(0, review);
}

proptest! {
    #![proptest_config(bounded())]

    #[test]
    fn reviews(case in any::<prop::sample::Index>(), changes in changes(), breakage in mangled(), path in 0_usize..3) {
        let review = corpus::review(case, &changes);
        targets::review(path, &breakage.apply(review.to_string().into_bytes()));
    }

    #[test]
    fn files(text in files::texts()) {
        files::file(&text);
    }

    #[test]
    fn selections(text in texts()) {
        targets::selection(&text);
    }

    #[test]
    fn injections(case in any::<prop::sample::Index>(), changes in changes(), switched in any::<[bool; 2]>()) {
        targets::injection(&mutated(corpus::pods(), case, &changes), switched);
    }

    #[test]
    fn validations(
        case in any::<prop::sample::Index>(),
        old in any::<prop::sample::Index>(),
        changes in changes(),
        stored in any::<prop::sample::Index>(),
        stored_changes in changes(),
    ) {
        let cases = corpus::custom_resources();
        let object = mutated(cases, case, &changes);
        let old = mutated(cases, old, &stored_changes);
        let stored = mutated(corpus::stored(), stored, &stored_changes);
        targets::validation(&object, &old, &stored);
    }

    #[test]
    fn renderings(case in any::<prop::sample::Index>(), changes in changes(), openshift in any::<bool>()) {
        targets::rendering(&mutated(corpus::configs(), case, &changes), openshift);
    }
}
