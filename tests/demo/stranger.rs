//! The step in which a client other than the API server asks the operator webhook.

use anyhow::{Result, ensure};

use crate::certificates::{POLICIES, caller};
use crate::stage::Stage;
use crate::story::manifest;
use crate::support::caller::creation;
use crate::support::kinds::text;
use crate::transcript::Transcript;

pub(crate) async fn ask(transcript: &Transcript, stage: &Stage) -> Result<()> {
    transcript
        .step(
            "a stranger sends the invalid policy to the webhook port, and learns nothing about nodes",
            async || {
                let review = creation(POLICIES, &manifest("impossible-policy.yaml")?);
                let path = "/validating-custom-resource";
                let reply = caller(stage).await?.review(path, &review).await?;
                ensure!(reply.code == 503, "the answer was {reply:?}");
                ensure!(reply.body["response"].is_null(), "the answer was {reply:?}");
                Ok(vec![format!("503: {}", text(&reply.body, "/message"))])
            },
        )
        .await
}
