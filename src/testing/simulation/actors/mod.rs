//! The people, programs and servers of a simulated cluster, and their disturbances.
//!
//! | files | subject |
//! | --- | --- |
//! | `administrator`, `installation`, `repair` | the edits of the administrator, their objects, and the last repair |
//! | `server`, `nic`, `daemon`, `kubelet`, `offers` | a server and its programs |
//! | `agents` | the pods that no drain removes |
//! | `operator` | the process with the real controllers |
//! | `fleet`, `machine_pool`, `other_drainer` | other programs that add, delete, drain or reboot nodes |
//! | `faults`, `accidents` | failures, and short absences of labels and objects |

pub(super) mod accidents;
pub(super) mod administrator;
pub(super) mod agents;
pub(super) mod daemon;
mod daemon_reports;
pub(super) mod faults;
pub(super) mod fleet;
pub(super) mod installation;
pub(super) mod kubelet;
pub(super) mod machine_pool;
pub(super) mod nic;
mod offers;
pub(super) mod operator;
pub(super) mod other_drainer;
pub(super) mod repair;
pub(super) mod server;
