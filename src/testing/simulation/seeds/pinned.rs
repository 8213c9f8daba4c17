//! The seeds that the tests run for their courses.

use super::situations::SITUATIONS;

/// The leader changes after the reboot of a drained node, and after its uncordon.
pub(crate) const NEW_LEADERS: &[u64] = &[27_010_437, 27_010_465];
/// A pool is created while a drained node lacks the label that the pool selects.
pub(crate) const NEW_POOL: &[u64] = &[27_010_454];
/// A canary fails after it has passed, NICs exchange their names and lose a resource, and VFs
/// without a driver count as lost settings.
pub(crate) const TRUE_FAILURES: &[u64] = &[27_010_428, 27_010_599, 1_799_097_495_195, 910_084];
/// The canary of a deleted policy passes between two restores.
pub(crate) const RESTORES: &[u64] = &[2_701_050_906];
/// Only the node state records the former resource of a pod, and an old config daemon requests a
/// reboot while the same files disable its plugin.
pub(crate) const UNUSUAL_DRAINS: &[u64] = &[2_701_051_084, 2_701_051_096];
/// A policy changes again while a node waits for the canary of its removal.
pub(crate) const EDITED_REMOVAL: &[u64] = &[1_799_529_041_217];
/// A second edit reopens a drain, two nodes return to an earlier spec during a hold, and a held
/// node without its VFs registers again.
pub(crate) const LATE_RESULTS: &[u64] = &[1_799_528_619_741, 1_799_529_041_281, 820_013, 910_240];
/// A paused node works on its spec again, a held node has had a smaller spec in between, and the
/// successor of a pod opens its VF again.
pub(crate) const REPEATED_WORK: &[u64] = &[1_799_610_030, 1_799_610_094, 1_799_610_140];
/// An upgrade uncordons a drained node whose config daemon is away, the report of a held node that
/// has never had VFs lacks its NIC, and a held node without a policy lacks our `Progressing`.
pub(crate) const MISSING_PARTS: &[u64] = &[1_799_640_181, 1_799_640_188, 1_799_650_024];
/// All objects are restored while a node without settings is the canary of a removal.
pub(crate) const MISSING_POOL: &[u64] = &[1_799_650_125];
/// All nodes wait for the label of their driver after a reboot, and the edit of an overridden
/// policy changes only the order of the NICs of another resource.
pub(crate) const HARMLESS_STEPS: &[u64] = &[1_799_660_079, 1_799_660_100];
/// The config daemon owns `Progressing` of a node without a policy, and somebody uncordons a
/// drained node during a pause.
pub(crate) const HIDDEN_REASONS: &[u64] = &[1_799_670_169, 1_799_670_198];

pub(super) fn is_pinned(seed: u64) -> bool {
    let lists = [
        NEW_LEADERS,
        NEW_POOL,
        TRUE_FAILURES,
        RESTORES,
        UNUSUAL_DRAINS,
        EDITED_REMOVAL,
        LATE_RESULTS,
    ];
    lists.concat().contains(&seed) || SITUATIONS.iter().any(|it| it.0 == seed)
}
