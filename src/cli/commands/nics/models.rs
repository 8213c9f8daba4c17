//! The names of NIC models, which the node states do not contain.

use std::collections::BTreeMap;

const VENDORS: [(&str, &str); 11] = [
    ("1077", "QLogic"),
    ("1425", "Chelsio"),
    ("14e4", "Broadcom"),
    ("15b3", "NVIDIA"),
    ("177d", "Marvell"),
    ("1924", "Solarflare"),
    ("19e5", "Huawei"),
    ("1af4", "virtio"),
    ("1d0f", "Amazon"),
    ("1dd8", "Pensando"),
    ("8086", "Intel"),
];

/// The vendor, the devices and the name of each model.
const MODELS: &[(&str, &[&str], &str)] = &[
    ("1077", &["1654", "1656"], "QL45000"),
    ("1077", &["8070"], "QL41000"),
    ("14e4", &["16d7"], "BCM57414"),
    ("14e4", &["1750"], "BCM57508"),
    ("14e4", &["1751"], "BCM57504"),
    ("15b3", &["1007"], "ConnectX-3 Pro"),
    ("15b3", &["1013"], "ConnectX-4"),
    ("15b3", &["1015"], "ConnectX-4 Lx"),
    ("15b3", &["1017"], "ConnectX-5"),
    ("15b3", &["1019"], "ConnectX-5 Ex"),
    ("15b3", &["101b"], "ConnectX-6"),
    ("15b3", &["101d"], "ConnectX-6 Dx"),
    ("15b3", &["101f"], "ConnectX-6 Lx"),
    ("15b3", &["1021"], "ConnectX-7"),
    ("15b3", &["1023"], "ConnectX-8"),
    ("15b3", &["1025"], "ConnectX-9"),
    ("15b3", &["a2d6"], "BlueField-2"),
    ("15b3", &["a2dc"], "BlueField-3"),
    ("177d", &["b100", "b200", "b600", "b900", "ba00"], "OCTEON"),
    ("1af4", &["1000", "1041"], "network device"),
    ("1d0f", &["ec20"], "ENA"),
    ("1dd8", &["1002"], "DSC"),
    ("8086", &["10c9"], "82576"),
    ("8086", &["10fb"], "82599"),
    ("8086", &["154d"], "X520"),
    ("8086", &["1528"], "X540"),
    ("8086", &["1563"], "X550"),
    ("8086", &["1572", "1581", "1589", "15ff"], "X710"),
    ("8086", &["1583"], "XL710"),
    ("8086", &["0d58", "158a", "158b"], "XXV710"),
    ("8086", &["1591", "1592", "1593", "1599", "159b"], "E810"),
    ("8086", &["124c", "124d", "188a"], "E823"),
    ("8086", &["579c", "579d", "579e"], "E825"),
    ("8086", &["12d2", "12d3"], "E830"),
    ("8086", &["1249", "124a"], "E835"),
];

/// Returns the name of a model. Another model has the name that the administrator gave it in the
/// list of supported NICs, or the name of its vendor.
pub(super) fn name(
    vendor: &str,
    device: &str,
    supported: &BTreeMap<String, String>,
) -> Option<String> {
    let vendor_name = VENDORS
        .iter()
        .find(|(id, _)| *id == vendor)
        .map(|(_, name)| *name);
    let model = MODELS
        .iter()
        .find(|(id, devices, _)| *id == vendor && devices.contains(&device));
    if let Some((vendor, (_, _, model))) = vendor_name.zip(model) {
        return Some(format!("{vendor} {model}"));
    }
    let listed = supported
        .iter()
        .find(|(_, ids)| ids.split_ascii_whitespace().take(2).eq([vendor, device]))
        .map(|(name, _)| name.as_str());
    listed.or(vendor_name).map(str::to_owned)
}
