//! Finds another program and the operator that wait for each other.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::{Check, delays::GRACE, holds, settled::can_have_failed_canary};
use crate::testing::simulation::{
    actors::{machine_pool, server::Server},
    objects::{DESIRED_STATE, IDLE, ObjectFields},
    world::World,
};

/// This is longer than the time for which a cordon counts after its end.
const LIMIT: Duration = Duration::from_mins(4);

/// Runs while a program keeps its cordon until this server offers VFs. The request of that server
/// must not wait meanwhile, unless the administrator or another drain is the reason.
pub(crate) async fn check_awaited(world: &World, server: &Server) {
    let mut since = Instant::now();
    loop {
        sleep(Duration::from_secs(10)).await;
        let name = &server.name;
        let has_request = !["", IDLE].contains(&world.state(server).annotation(DESIRED_STATE));
        let has_reason = world.members().any(|it| world.state(it).is_in_drain())
            || holds::is_held(world, name, true)
            || world.intent().max_unavailable(name) == 0
            || can_have_failed_canary(world, server)
            || machine_pool::has_pending_update(world)
            || server.truth().is_down()
            || !world.operator.is_current_for(GRACE);
        if !has_request || has_reason {
            since = Instant::now();
        } else if since.elapsed() > LIMIT {
            let rule = "a node waits for the cordon of a program that waits for its VFs";
            return world.journal.fail(Check::Deadlocks, rule, name);
        }
    }
}
