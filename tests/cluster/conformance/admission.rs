//! Sends the object of each admission case to the API server as a dry run, through the registered
//! webhooks.

use anyhow::{Context, Result, bail};
use futures::StreamExt as _;
use serde_json::Value;

use super::{Outcome, check, compare, data};
use crate::support::kinds::{POD, text};
use crate::support::scene::{self, PATIENCE, Scene};
use crate::support::user::{Answer, DeniedBy, User};
use crate::support::wait::eventually;
use crate::support::{manifests, world};

const FILES: [&str; 7] = [
    "config.json",
    "net-ib.json",
    "net-ovs.json",
    "net-sn.json",
    "pod.json",
    "policy.json",
    "pool.json",
];
/// The number of concurrent requests.
const WIDTH: usize = 8;

#[tokio::test]
async fn all_recorded_admission_cases_have_the_expected_response() -> Result<()> {
    let mut scene = Scene::empty().await?;
    load_world(scene.admin()).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    scene
        .has_webhooks(&[scene::OPERATOR_WEBHOOKS, scene::INJECTOR_WEBHOOK].concat())
        .await?;
    scene.is_validating().await?;

    let mut cases = Vec::new();
    for file in FILES {
        let read: Vec<Value> = serde_json::from_value(data(file)?)?;
        cases.extend(read);
    }
    let admin = scene.admin();
    // The API server reads each webhook configuration on its own. These cases need the two mutating
    // webhooks.
    for id in ["policy/resname_simple", "pod/one"] {
        let case = cases.iter().find(|case| case["id"] == id).context(id)?;
        eventually(PATIENCE, id, async || {
            match outcome(admin, case).await?.error {
                Some(error) => bail!(error),
                None => Ok(()),
            }
        })
        .await?;
    }
    let outcomes: Vec<Result<Outcome>> = futures::stream::iter(&cases)
        .map(async |case| outcome(admin, case).await)
        .buffered(WIDTH)
        .collect()
        .await;
    check(&outcomes.into_iter().collect::<Result<Vec<_>>>()?)
}

async fn load_world(admin: &User) -> Result<()> {
    let world = data("world.json")?;
    let namespaces = world["namespaces"].as_array().context("no namespaces")?;
    for namespace in namespaces {
        manifests::namespace(admin, namespace.as_str().unwrap_or_default()).await?;
    }
    world::load(admin, world["objects"].as_array().context("no objects")?).await
}

async fn outcome(admin: &User, case: &Value) -> Result<Outcome> {
    let id = text(case, "/id").to_owned();
    let object = &case["object"];
    let answer = match text(case, "/operation") {
        "CREATE" => admin.ask_create(object).await,
        "UPDATE" => admin.ask_update(object).await,
        "DELETE" => admin.ask_delete(object).await,
        other => bail!("{id}: unknown operation {other}"),
    }
    .with_context(|| id.clone())?;
    let error = error(object, &case["expect"], &answer);
    Ok(Outcome { id, error })
}

fn error(object: &Value, expect: &Value, answer: &Answer) -> Option<String> {
    let wanted = if expect["allowed"] == true {
        None
    } else if expect["by"] == "webhook" {
        Some(DeniedBy::Webhook)
    } else {
        Some(DeniedBy::ApiServer)
    };
    if answer.denied_by() != wanted {
        let said = if answer.allowed() {
            "the request was allowed".to_owned()
        } else {
            format!("the response was {}: {}", answer.code, answer.message())
        };
        let why = expect["why"]
            .as_str()
            .map_or_else(String::new, |why| format!(" ({why})"));
        return Some(match wanted {
            None => format!("should be allowed, but {said}{why}"),
            Some(denied_by) => format!("should be denied by {denied_by:?}, but {said}{why}"),
        });
    }
    if wanted == Some(DeniedBy::Webhook) && object["kind"] != POD.name && !names_a_field(answer) {
        return Some(format!("the denial names no field: {}", answer.message()));
    }
    if expect["warns"] == true && answer.warnings.is_empty() {
        return Some("should come with a warning".to_owned());
    }
    let expected = expect.get("result")?;
    compare::difference(&compare::result(&answer.body), expected)
}

fn names_a_field(answer: &Answer) -> bool {
    answer
        .causes()
        .iter()
        .map(String::as_str)
        .chain([answer.message()])
        .any(|text| text.contains("spec.") || text.contains("metadata."))
}
