//! The `PodDisruptionBudget`s of a cluster, and the pods that they select.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::core::{Selector, SelectorExt as _};
use serde::Deserialize;

use crate::{
    cli::{input::cluster::FactReader, output::print_warning},
    k8s::{collection::Collection, object::RawObject},
};

/// The longest selector of a budget, in bytes. Each one is kept, and compared with many pods.
const MAX_SELECTOR: usize = 4096;

/// The parts of a `PodDisruptionBudget` that the plan shows.
#[derive(Clone)]
pub(super) struct ListedBudget {
    pub(super) name: Arc<str>,
    pub(super) allowed_evictions: i32,
}

/// The budgets of each namespace.
#[derive(Default)]
pub(super) struct Budgets(HashMap<String, Vec<(Selector, ListedBudget)>>);

#[derive(Default, Deserialize)]
#[serde(default)]
struct LabeledPod {
    metadata: PodLabels,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PodLabels {
    labels: BTreeMap<String, String>,
}

impl Budgets {
    pub(super) async fn read(reader: &FactReader<'_>) -> Self {
        let mut budgets = Self::default();
        let all = Collection::of::<PodDisruptionBudget>(None);
        reader
            .scan(&all, |_| true, |_, it| _ = budgets.add(it))
            .await;
        budgets
    }

    /// Returns `None` if the budget selects no pod, or if its selector is unusable. One such budget
    /// must not hide the others.
    fn add(&mut self, budget: PodDisruptionBudget) -> Option<()> {
        let namespace = budget.metadata.namespace?;
        let name = budget.metadata.name?;
        let selector = Selector::try_from(budget.spec?.selector?).ok();
        let Some(selector) = selector.filter(|it| it.to_string().len() <= MAX_SELECTOR) else {
            print_warning(format!(
                "ignoring PodDisruptionBudget {namespace}/{name}, because its selector is invalid \
                 or longer than {MAX_SELECTOR} bytes"
            ));
            return None;
        };
        let listed = ListedBudget {
            name: name.into(),
            allowed_evictions: budget.status.map_or(0, |status| status.disruptions_allowed),
        };
        self.0
            .entry(namespace)
            .or_default()
            .push((selector, listed));
        Some(())
    }

    pub(super) fn of_pod(&self, namespace: &str, pod: &RawObject) -> Vec<ListedBudget> {
        let Some(budgets) = self.0.get(namespace) else {
            return Vec::new();
        };
        let pod: LabeledPod = serde_json::from_str(&pod.text).unwrap_or_default();
        let own = budgets
            .iter()
            .filter(|(it, _)| it.matches(&pod.metadata.labels));
        own.map(|(_, budget)| budget.clone()).collect()
    }
}
