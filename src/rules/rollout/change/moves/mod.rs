//! Moves a node between the device plugin and the DRA driver. The two do not know each other's VFs,
//! so only one of them may run, and no pod may keep a VF of the other one.
//!
//! ```text
//!           controller of policies    controller of drains, on the drained node
//! mode      old ------------------------------------------------------> new
//! step      holds release -> Drain -> no pod has a VF -> Stop -> gone -> Start -> VFs are offered -> none
//! program   old ---------------------------------------> none ---------> new
//! ```
//!
//! Each step is one write of the Node, for the version on which it is based. The label follows from
//! the annotations, also for that version. So a leader can stop anywhere, and its late writes fail.

mod choice;
mod steps;
#[cfg(test)]
mod tests;

pub(crate) use self::{
    choice::{ModeChoice, ModeInput, NO_DRIVER, can_begin, choose_mode, is_unused, is_used},
    steps::{MoveFacts, MoveWait, allocation_patch, next_step, redirect},
};
