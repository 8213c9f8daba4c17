//! Moves a node while leaders stop, write late and change their minds, and while pods ignore the
//! cordon. No VF may get two owners.

use proptest::{prelude::*, test_runner::RngSeed};

use crate::{
    api::{PLUGIN_DRA, PLUGIN_ENABLED},
    rules::{
        model::allocation::{AllocationMode, MoveStep, NodeAllocation},
        rollout::change::moves::{MoveFacts, next_step, redirect},
    },
};

const MODES: [AllocationMode; 2] = [AllocationMode::DevicePlugin, AllocationMode::Dra];
const VFS: usize = 2;

#[derive(Clone, Copy, Debug)]
enum Action {
    /// The administrator annotates the pool.
    Want(AllocationMode),
    /// Says if the config daemon works, and if the step is late.
    Delay(bool, bool),
    /// A controller reads the Node, and sends its write.
    ChooseMode,
    ChooseLabel,
    ChooseStep,
    /// The API server gets one of the writes that are on their way.
    Deliver(usize),
    /// A leader stops before this write has left.
    Lose(usize),
    /// The drain evicts the pods.
    Drain,
    StartProgram,
    StopProgram,
    /// The kubelet or the driver updates what the node offers.
    Publish,
    /// A pod gets a VF from a program, which knows only its own pods.
    Allocate(AllocationMode),
}

#[derive(Clone, Copy, Debug)]
enum Write {
    Allocation(NodeAllocation),
    Label(&'static str),
}

#[derive(Debug)]
struct World {
    wanted: AllocationMode,
    node: NodeAllocation,
    label: &'static str,
    version: u32,
    /// The writes on their way, each with the version on which it is based.
    writes: Vec<(u32, Write)>,
    is_drained: bool,
    is_daemon_working: bool,
    is_late: bool,
    programs: Vec<AllocationMode>,
    offering: Vec<AllocationMode>,
    /// The VF of each pod, and the program that gave it.
    pods: Vec<(usize, AllocationMode)>,
}

impl World {
    fn new() -> Self {
        let plugin = AllocationMode::DevicePlugin;
        Self {
            wanted: plugin,
            node: NodeAllocation::default(),
            label: PLUGIN_ENABLED,
            version: 0,
            writes: Vec::new(),
            is_drained: false,
            is_daemon_working: false,
            is_late: false,
            programs: vec![plugin],
            offering: vec![plugin],
            pods: vec![(0, plugin)],
        }
    }

    fn selected(&self) -> Option<AllocationMode> {
        match self.label {
            PLUGIN_ENABLED => Some(AllocationMode::DevicePlugin),
            PLUGIN_DRA => Some(AllocationMode::Dra),
            _ => None,
        }
    }

    fn send(&mut self, write: Write) {
        let is_new = match write {
            Write::Allocation(next) => next != self.node,
            Write::Label(label) => label != self.label,
        };
        self.writes.extend(is_new.then_some((self.version, write)));
    }

    fn take(&mut self, index: usize) -> Option<(u32, Write)> {
        let index = index.checked_rem(self.writes.len())?;
        Some(self.writes.remove(index))
    }

    fn run(&mut self, action: Action) {
        match action {
            Action::Want(mode) => self.wanted = mode,
            Action::Delay(works, is_late) => {
                self.is_daemon_working = works;
                self.is_late = is_late;
            }
            Action::ChooseMode => {
                let next = redirect(self.node, self.wanted);
                let begins = next == self.node && next.target() != self.wanted;
                self.send(Write::Allocation(if begins {
                    next.at(Some(MoveStep::Drain))
                } else {
                    next
                }));
            }
            Action::ChooseLabel => self.send(Write::Label(self.node.label(true, true))),
            Action::ChooseStep if self.is_drained => {
                let offers = self.offering.contains(&self.node.mode);
                let facts = MoveFacts {
                    label: Some(self.label),
                    has_users: !self.pods.is_empty(),
                    has_program: !self.programs.is_empty(),
                    offers_any: offers,
                    offers_all: offers,
                    is_daemon_working: self.is_daemon_working,
                    is_late: self.is_late,
                };
                if let Ok(next) = next_step(self.node, facts) {
                    self.send(Write::Allocation(next));
                }
            }
            Action::ChooseStep => {}
            Action::Deliver(index) => {
                if let Some((_, write)) = self
                    .take(index)
                    .filter(|(version, _)| *version == self.version)
                {
                    self.version += 1;
                    match write {
                        Write::Allocation(next) => self.node = next,
                        Write::Label(label) => self.label = label,
                    }
                }
            }
            Action::Lose(index) => drop(self.take(index)),
            Action::Drain => {
                self.is_drained = self.node.step.is_some();
                // The kubelet needs the driver to end a pod with a claim.
                let has_driver = self.programs.contains(&AllocationMode::Dra);
                let is_drained = self.is_drained;
                self.pods
                    .retain(|(_, mode)| !is_drained || *mode == AllocationMode::Dra && !has_driver);
            }
            Action::StartProgram => {
                let new = self.selected().filter(|mode| !self.programs.contains(mode));
                self.programs.extend(new);
            }
            Action::StopProgram => {
                let selected = self.selected();
                self.programs.retain(|mode| Some(*mode) == selected);
            }
            Action::Publish => self.offering.clone_from(&self.programs),
            Action::Allocate(mode) => {
                let free = (0..VFS).find(|vf| !self.pods.contains(&(*vf, mode)));
                if self.programs.contains(&mode) {
                    self.pods.extend(free.map(|vf| (vf, mode)));
                }
            }
        }
    }

    fn check(&self) -> Result<(), TestCaseError> {
        prop_assert!(self.programs.len() <= 1, "both programs run: {self:?}");
        for (_, owner) in &self.pods {
            prop_assert!(
                !self.programs.contains(&owner.other()),
                "a program can give away the VF of a pod: {self:?}"
            );
        }
        Ok(())
    }
}

/// The steps with which a cluster without failures makes progress.
const PROGRESS: [Action; 10] = [
    Action::ChooseMode,
    Action::Deliver(0),
    Action::ChooseLabel,
    Action::Deliver(0),
    Action::StopProgram,
    Action::StartProgram,
    Action::Publish,
    Action::Drain,
    Action::ChooseStep,
    Action::Deliver(0),
];

fn action() -> impl Strategy<Value = Action> {
    let mode = || prop::sample::select(&MODES[..]);
    prop_oneof![
        1 => mode().prop_map(Action::Want),
        1 => any::<(bool, bool)>().prop_map(|(works, is_late)| Action::Delay(works, is_late)),
        2 => mode().prop_map(Action::Allocate),
        1 => (0..4_usize).prop_map(Action::Lose),
        4 => (0..4_usize).prop_map(Action::Deliver),
        32 => prop::sample::select(&PROGRESS[..]),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 500, rng_seed: RngSeed::Fixed(36), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "slow: make test-all"]
    fn no_vf_has_two_owners_and_each_move_ends(actions in prop::collection::vec(action(), 100..600)) {
        let mut world = World::new();
        world.run(Action::Want(AllocationMode::Dra));
        for action in actions {
            world.run(action);
            world.check()?;
        }
        world.writes.clear();
        world.run(Action::Delay(false, false));
        for action in PROGRESS.into_iter().cycle().take(10 * PROGRESS.len()) {
            world.run(action);
            world.check()?;
        }
        prop_assert_eq!(world.node, NodeAllocation { mode: world.wanted, step: None });
        prop_assert_eq!(&world.programs, &[world.wanted]);
    }
}
