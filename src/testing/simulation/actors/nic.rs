//! A physical NIC of a simulated server, and how the config daemon reports and configures it.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::agents::SILENT;
use crate::testing::simulation::objects::ObjectFields;

pub(crate) const INTEL: &str = "8086";
const MELLANOX: &str = "15b3";
pub(crate) const MAX_MTU: u64 = 9216;
const DEFAULT_MTU: u64 = 1500;

#[derive(Clone)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct Nic {
    bus: usize,
    /// The name by which the administrator means this NIC.
    pub(crate) name: String,
    /// The name that a new kernel has given it.
    pub(crate) kernel_name: Option<String>,
    /// Another card is in the slot.
    pub(crate) is_other_model: bool,
    pub(crate) vendor: &'static str,
    /// The firmware of a Mellanox NIC gets the second value at the next boot.
    pub(crate) total_vfs: u64,
    pub(crate) next_total_vfs: u64,
    pub(crate) mtu: u64,
    pub(crate) is_up: bool,
    pub(crate) has_cable: bool,
    pub(crate) vfs: Vec<Vf>,
    /// The config daemon has created VFs, and no spec has removed them since.
    pub(crate) had_vfs: bool,
    /// The pods that have got one of the current VFs.
    pub(crate) users: BTreeSet<String>,
    /// The NIC was unreadable when the config daemon should have removed its VFs. They stay until
    /// the next spec, and the operator cannot tell them from the VFs of another program.
    pub(crate) has_forgotten_vfs: bool,
    pub(crate) glitch: Option<NicGlitch>,
}

#[derive(Clone)]
pub(crate) struct Vf {
    pub(crate) is_vfio: bool,
    pub(crate) mtu: u64,
}

/// A passing difference between a NIC and what the config daemon finds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NicGlitch {
    Missing,
    OtherName,
    /// A CNI plugin rebinds a VF.
    VfWithoutDriver,
}

impl Nic {
    pub(crate) fn new(bus: usize, name: String, is_mellanox: bool) -> Self {
        let (vendor, total_vfs) = if is_mellanox {
            (MELLANOX, 2)
        } else {
            (INTEL, 64)
        };
        Self {
            bus,
            name,
            kernel_name: None,
            is_other_model: false,
            vendor,
            total_vfs,
            next_total_vfs: total_vfs,
            mtu: DEFAULT_MTU,
            is_up: false,
            has_cable: true,
            vfs: Vec::new(),
            had_vfs: false,
            users: BTreeSet::new(),
            has_forgotten_vfs: false,
            glitch: None,
        }
    }

    pub(crate) fn is_mellanox(&self) -> bool {
        self.vendor == MELLANOX
    }

    pub(crate) fn present_name(&self) -> &str {
        self.kernel_name.as_ref().unwrap_or(&self.name)
    }

    pub(crate) fn address(&self) -> String {
        format!("0000:{:02x}:00.0", self.bus)
    }

    pub(crate) fn vf_address(&self, id: usize) -> String {
        format!("0000:{:02x}:02.{id}", self.bus)
    }

    pub(crate) fn num_vfs(&self) -> u64 {
        self.vfs.len() as u64
    }

    /// Moves the NIC to another PCI address.
    pub(crate) fn move_to_other_slot(&mut self) {
        self.bus ^= 0x40;
    }

    pub(crate) fn reset(&mut self) {
        self.vfs.clear();
        self.has_forgotten_vfs = false;
        self.users.clear();
        self.mtu = DEFAULT_MTU;
    }

    /// Loses a setting of the spec, as if a network manager had changed it.
    pub(crate) fn lose_setting(&mut self, spec: &Value) {
        if spec["mtu"].number() > DEFAULT_MTU {
            self.mtu = DEFAULT_MTU;
        } else {
            self.is_up = false;
        }
    }

    /// Returns the entry of `status.interfaces`.
    pub(crate) fn report(&self) -> Value {
        let (device, driver, vf_device, vf_driver) = if self.is_mellanox() {
            ("1017", "mlx5_core", "1018", "mlx5_core")
        } else if self.is_other_model {
            ("1572", "i40e", "154c", "iavf")
        } else {
            ("158b", "i40e", "154c", "iavf")
        };
        let name = match self.glitch {
            Some(NicGlitch::OtherName) => format!("eth{}", self.bus),
            _ => self.present_name().to_owned(),
        };
        let mut report = json!({
            "name": name, "pciAddress": self.address(), "vendor": self.vendor, "deviceID": device, "driver": driver,
            "totalvfs": self.total_vfs, "mtu": self.mtu, "linkType": "ETH", "eSwitchMode": "legacy",
            "linkAdminState": if self.is_up { "up" } else { "down" },
        });
        if self.is_up {
            let speed = if self.has_cable { 25000 } else { -1 };
            report["linkSpeed"] = format!("{speed} Mb/s").into();
        }
        let vfs = self.vfs.iter().enumerate().map(|(id, vf)| {
            let mut report = json!({ "vfID": id, "pciAddress": self.vf_address(id), "vendor": self.vendor, "deviceID": vf_device });
            if id == 0 && self.glitch == Some(NicGlitch::VfWithoutDriver) {
                return report;
            }
            if vf.is_vfio {
                report["driver"] = "vfio-pci".into();
            } else {
                report["driver"] = vf_driver.into();
                report["mtu"] = vf.mtu.into();
                // The config daemon sees no interface that is in a pod.
                if id == 0 && !self.users.iter().any(|pod| pod.starts_with(SILENT)) {
                    report["name"] = format!("{}v0", self.name).into();
                }
            }
            report
        });
        if !self.vfs.is_empty() {
            report["numVfs"] = self.num_vfs().into();
            report["Vfs"] = vfs.collect();
        }
        report
    }

    /// Returns true if the config daemon finds a difference between the NIC and its entry in the
    /// spec.
    pub(crate) fn differs(&self, spec: &Value) -> bool {
        let vf_differs = |(id, vf): (usize, &Vf)| {
            group_of(spec, id).is_some_and(|group| {
                let mtu = group["mtu"].as_u64().unwrap_or(vf.mtu);
                self.glitch == Some(NicGlitch::VfWithoutDriver)
                    || vf.is_vfio != is_vfio(group)
                    || !vf.is_vfio && vf.mtu != mtu
            })
        };
        spec["mtu"].number() > self.mtu
            || spec["numVfs"].number() != self.num_vfs()
            || !self.is_up
            || self.vfs.iter().enumerate().any(vf_differs)
    }

    /// Returns true if the first VF has the driver `vfio-pci`, and outlasts the change to this entry.
    pub(crate) fn keeps_open_vf(&self, spec: &Value) -> bool {
        self.vfs.first().is_some_and(|vf| vf.is_vfio)
            && spec["numVfs"].number() == self.num_vfs()
            && group_of(spec, 0).is_none_or(is_vfio)
    }

    /// Gives the NIC the settings of its entry in the spec. Returns false if the NIC refuses them.
    pub(crate) fn configure(&mut self, spec: &Value) -> bool {
        let num_vfs = spec["numVfs"].number();
        let mtu = spec["mtu"].number();
        if num_vfs > self.total_vfs || mtu > MAX_MTU {
            return false;
        }
        let vf = |id| {
            let group = group_of(spec, id).unwrap_or(&Value::Null);
            Vf {
                is_vfio: is_vfio(group),
                mtu: group["mtu"].as_u64().unwrap_or(DEFAULT_MTU),
            }
        };
        self.vfs = (0..usize::try_from(num_vfs).unwrap()).map(vf).collect();
        self.mtu = self.mtu.max(mtu);
        self.is_up = true;
        self.glitch.take_if(|it| *it == NicGlitch::VfWithoutDriver);
        true
    }
}

/// Returns the group of a VF in the entry of its NIC.
pub(crate) fn group_of(spec: &Value, id: usize) -> Option<&Value> {
    spec["vfGroups"].items().iter().find(|group| {
        let (first, last) = group["vfRange"].text().split_once('-').unwrap();
        (first.parse().unwrap()..=last.parse().unwrap()).contains(&id)
    })
}

pub(crate) fn is_vfio(group: &Value) -> bool {
    group["deviceType"] == "vfio-pci"
}
