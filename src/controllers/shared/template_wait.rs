//! Collects the facts for [`crate::rules::workload::young_pods`], for the controllers that apply the
//! DaemonSet of a node program.

use k8s_openapi::api::apps::v1::DaemonSet;
use kube::api::DynamicObject;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::{
    base::fingerprint::fingerprint,
    k8s::apply::{AdoptedFields, Preview, is_created},
    rules::workload::young_pods::must_wait,
};

const TEMPLATE: &str = "/spec/template";

/// Delays the new pod templates of one DaemonSet while its pods are young.
#[derive(Default)]
pub(crate) struct TemplateWait {
    /// The fingerprint of the wanted template, and the time of its first rendering. So other waits
    /// count toward the limit, and a later repair of the same template does not wait. A new leader
    /// begins again.
    wanted: Mutex<Option<(u64, Instant)>>,
}

impl TemplateWait {
    /// Returns true if the operator must not apply the rendering yet. Call this for each rendering,
    /// because the first call for a template begins its time limit. `is_applied` is true if the
    /// operator would send no request.
    pub(crate) fn delays(
        &self,
        live: Option<&DaemonSet>,
        rendering: &Value,
        is_applied: bool,
    ) -> bool {
        let template = fingerprint(rendering.pointer(TEMPLATE));
        let mut wanted = self.wanted.lock();
        wanted.take_if(|(known, _)| *known != template);
        let (_, since) = wanted.get_or_insert_with(|| (template, Instant::now()));
        !is_applied
            && live.is_some_and(|live| {
                is_created(&live.metadata)
                    && must_wait(live, since.elapsed())
                    && replaces_pods(live, rendering)
            })
    }
}

/// Returns true if an apply of the rendering would change the pod template.
pub(crate) fn replaces_pods(live: &DaemonSet, rendering: &Value) -> bool {
    changes_field(live, rendering, TEMPLATE)
}

/// Returns true if an apply of the rendering would change the field with this JSON pointer.
pub(crate) fn changes_field(live: &DaemonSet, rendering: &Value, pointer: &str) -> bool {
    let live: Option<DynamicObject> = serde_json::from_value(json!(live)).ok();
    let Preview { before, after } =
        Preview::of_apply(live.as_ref(), rendering, AdoptedFields::OfUpstream);
    before.unwrap_or_default().pointer(pointer) != after.unwrap_or_default().pointer(pointer)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::advance;

    use super::*;
    use crate::{
        api::{MANAGED_BY, MANAGED_BY_LABEL},
        testing::{merged, object},
    };

    fn rendering(image: &str) -> Value {
        json!({
            "apiVersion": "apps/v1", "kind": "DaemonSet",
            "metadata": {"name": "plugin", "labels": {MANAGED_BY_LABEL: MANAGED_BY}},
            "spec": {
                "updateStrategy": {"rollingUpdate": {"maxUnavailable": "33%"}},
                "template": {"spec": {"containers": [{"name": "plugin", "image": image}]}},
            },
        })
    }

    fn with_young_pods(image: &str) -> DaemonSet {
        let status = json!({"status": {"desiredNumberScheduled": 3, "numberReady": 3}});
        object(merged(rendering(image), &status))
    }

    #[test]
    fn only_a_new_template_of_our_own_daemon_set_waits() {
        let delays = |live, wanted: &Value| TemplateWait::default().delays(live, wanted, false);
        let live = with_young_pods("old");
        assert!(delays(Some(&live), &rendering("new")));
        let outside = json!({"spec": {"minReadySeconds": 30}});
        assert!(!delays(Some(&live), &merged(rendering("old"), &outside)));
        assert!(!delays(None, &rendering("new")));
        let mut of_upstream = live.clone();
        of_upstream.metadata.labels = None;
        assert!(!delays(Some(&of_upstream), &rendering("new")));
    }

    #[tokio::test(start_paused = true)]
    async fn each_template_has_its_own_time_limit_and_a_later_repair_does_not_wait() {
        let wait = TemplateWait::default();
        let delays =
            |live, wanted| wait.delays(Some(&with_young_pods(live)), &rendering(wanted), false);
        assert!(!delays("first", "first"));
        advance(Duration::from_secs(70)).await;
        assert!(!delays("edited", "first"));
        assert!(delays("first", "second"));
        advance(Duration::from_secs(60)).await;
        assert!(delays("first", "second"));
        advance(Duration::from_secs(10)).await;
        assert!(!delays("first", "second"));
        assert!(delays("second", "first"));
    }
}
