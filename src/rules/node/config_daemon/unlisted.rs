//! The NICs that the next config daemon drops. It reads the list of supported NICs when it starts,
//! and reports only the listed NICs, unless it is in development mode.
//!
//! This file follows `pkg/host/internal/sriov/sriov.go`.

use std::collections::BTreeMap;

use crate::{
    base::text::ShortList,
    rules::model::{nic_selector::Nic, supported_nics::NicIds},
};

/// Groups the NICs that a list lacks by their model, such as `8086:10fb`. `nics` has the name of
/// the node with each NIC.
pub(crate) fn unlisted_models<'a>(
    ids: &NicIds,
    nics: impl IntoIterator<Item = (&'a str, &'a Nic)>,
) -> BTreeMap<String, ShortList> {
    let mut models: BTreeMap<String, ShortList> = BTreeMap::new();
    for (node, nic) in nics {
        // In a virtual machine, the config daemon ignores the list. A report without the ids does
        // not show if the list has the NIC.
        let is_compared = !nic.is_virtual() && !nic.device_id.is_empty();
        if is_compared && !ids.has_pf(&nic.vendor, &nic.device_id) {
            models
                .entry(format!("{}:{}", nic.vendor, nic.device_id))
                .or_default()
                .add(|| format!("{} of {node}", nic.label()));
        }
    }
    models
}
