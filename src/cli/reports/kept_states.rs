//! The node states with settings that outlast an installation.

use kube::Client;

use crate::{installation::list_states, k8s::call::CallError};

/// The node states that the next installation would apply.
#[derive(Clone, Debug)]
pub(crate) struct KeptStates {
    pub(crate) count: usize,
    pub(crate) namespace: String,
}

impl KeptStates {
    /// Returns `None` if no node state has settings.
    pub(crate) async fn read(client: &Client, namespace: &str) -> Result<Option<Self>, CallError> {
        let states = list_states(client, namespace).await?;
        let count = states.values().filter(|state| state.has_settings).count();
        Ok((count > 0).then(|| Self {
            count,
            namespace: namespace.to_owned(),
        }))
    }

    pub(crate) fn problem(&self) -> String {
        let (subject, object) = match self.count {
            1 => ("1 node state keeps its".to_owned(), "its policy is"),
            count => (
                format!("{count} node states keep their"),
                "their policies are",
            ),
        };
        format!("{subject} settings, and an installation applies them again, even if {object} gone")
    }

    /// Returns the sentence that introduces [`Self::command`].
    pub(crate) fn advice() -> &'static str {
        "To start without these settings, delete the node states. After the next installation, \
         nodes with VFs then drain."
    }

    pub(crate) fn command(&self) -> String {
        format!(
            "kubectl -n {} delete sriovnetworknodestates --all",
            self.namespace
        )
    }
}
