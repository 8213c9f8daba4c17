//! The flag `--delete` of `plan` and `diff`.

use anyhow::{Result, ensure};

use super::{cluster_state::ClusterState, schema::plural};
use crate::{api::GROUP, base::text::quote, rules::validate::ResourceKind};

/// The kinds whose deletion changes nodes, with their short names.
const KINDS: [(ResourceKind, &str); 2] = [
    (ResourceKind::NodePolicy, "policy"),
    (ResourceKind::PoolConfig, "pool"),
];

/// The objects that the user wants to delete.
#[derive(Debug, Default, clap::Args)]
pub(crate) struct DeletionArgs {
    /// Assume that you delete this policy. For a pool, write pool/NAME. You can repeat the flag.
    #[arg(long, value_name = "[KIND/]NAME", value_parser = Deletion::parse)]
    delete: Vec<Deletion>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Deletion {
    kind: ResourceKind,
    name: String,
}

impl DeletionArgs {
    pub(crate) fn is_empty(&self) -> bool {
        self.delete.is_empty()
    }

    /// Removes the objects from the state. Fails if one does not exist, because a misspelled name
    /// would look like a harmless deletion.
    pub(crate) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        for (index, deletion) in self.delete.iter().enumerate() {
            let is_repeated = self.delete.iter().take(index).any(|it| it == deletion);
            if is_repeated {
                continue;
            }
            let was_stored = state.remove(deletion.kind, &deletion.name);
            ensure!(
                was_stored,
                "--delete: there is no {} {} in namespace {}",
                deletion.kind.as_str(),
                quote(&deletion.name),
                state.namespace
            );
        }
        Ok(())
    }
}

impl Deletion {
    /// Parses a name, or a kind and a name as `kubectl get -o name` prints them.
    fn parse(text: &str) -> Result<Self, &'static str> {
        let (kind, name) = text.split_once('/').unwrap_or(("policy", text));
        let word = kind.to_ascii_lowercase();
        let word = word.strip_suffix(&format!(".{GROUP}")).unwrap_or(&word);
        let known = KINDS.into_iter().find(|(kind, short)| {
            word == *short || word == plural(*kind) || word.eq_ignore_ascii_case(kind.as_str())
        });
        let (kind, _) = known.ok_or(
            "the kind must be policy, pool, SriovNetworkNodePolicy or SriovNetworkPoolConfig",
        )?;
        if name.is_empty() {
            return Err("the name must not be empty");
        }
        Ok(Self {
            kind,
            name: name.to_owned(),
        })
    }
}
