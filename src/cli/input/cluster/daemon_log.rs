//! The errors of the last attempt of a config daemon, read from its log with the permissions of the
//! user.

use std::{pin::pin, time::Duration};

use futures::AsyncReadExt;
use k8s_openapi::api::core::v1::Pod;
use kube::{Api, Client, api::LogParams};
use serde::Serialize;

use super::Readable;
use crate::{
    base::text::shorten,
    k8s::call::call_within,
    rules::{
        node::config_daemon::{
            known_errors::{self, KnownError},
            log::LastAttempt,
        },
        render::CONFIG_DAEMON,
    },
};

/// The time limit for a log. The API server waits much longer for a node that is down.
const LOG_TIMEOUT: Duration = Duration::from_secs(10);
/// The number of lines that are searched for errors.
const LINES: i64 = 500;
/// The most bytes that are read.
const MAX_BYTES: u32 = 1 << 20;
/// The longest error, in bytes.
const MAX_ERROR_BYTES: usize = 300;

/// The errors of the last attempt of a config daemon.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct DaemonLog {
    /// The name of the pod.
    pub(crate) pod: String,
    /// The first different errors of the attempt. The first one is usually the cause.
    pub(crate) errors: Readable<Vec<LoggedError>>,
    /// The attempt has ended with a failure.
    #[serde(skip)]
    pub(crate) has_failed: bool,
}

/// An error in a log.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct LoggedError {
    pub(crate) text: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) known: Option<&'static KnownError>,
}

impl DaemonLog {
    /// Reads the end of the log of a pod. `generation` is that of its node state.
    pub(crate) async fn read(
        client: &Client,
        namespace: &str,
        pod: &str,
        generation: Option<i64>,
    ) -> Self {
        let pods: Api<Pod> = Api::namespaced(client.clone(), namespace);
        let params = LogParams {
            container: Some(CONFIG_DAEMON.to_owned()),
            tail_lines: Some(LINES),
            ..LogParams::default()
        };
        let read = async {
            let text = read_log(&pods, pod, params, MAX_BYTES).await?;
            Ok(LastAttempt::new(&text, generation))
        };
        let attempt = call_within(LOG_TIMEOUT, "read the log of", pod, read).await;
        let has_failed = attempt.as_ref().is_ok_and(|attempt| attempt.has_failed);
        let errors = attempt.map(|attempt| {
            attempt
                .errors
                .iter()
                .map(|text| LoggedError::new(text))
                .collect()
        });
        Self {
            has_failed,
            pod: pod.to_owned(),
            errors: Readable::with_permission(
                &format!("get pods/log in namespace {namespace}"),
                errors,
            ),
        }
    }
}

/// Reads at most `max_bytes` of a log.
pub(crate) async fn read_log(
    pods: &Api<Pod>,
    pod: &str,
    mut params: LogParams,
    max_bytes: u32,
) -> Result<String, kube::Error> {
    params.limit_bytes = Some(max_bytes.into());
    // The API server passes on the answer of the node, which can ignore the limit.
    let log = pods.log_stream(pod, &params).await?;
    let mut log = pin!(log.take(max_bytes.into()));
    let mut text = Vec::new();
    let read = log.read_to_end(&mut text).await;
    read.map_err(kube::Error::ReadEvents)?;
    Ok(String::from_utf8_lossy(&text).into_owned())
}

impl LoggedError {
    fn new(text: &str) -> Self {
        Self {
            // The end of a long message can contain the known part.
            known: known_errors::find(text),
            text: shorten(text, MAX_ERROR_BYTES).into_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use http::{Request, Response, StatusCode};
    use kube::client::Body;
    use serde_json::json;

    use super::*;

    const LOG: &str = "2027-01-15T08:00:00.1Z\tINFO\tdaemon/daemon.go:140\tnew generation\t{\"generation\": 2}\n\
        2027-01-15T08:00:01.1Z\tERROR\tapply\tdaemon/daemon.go:380\tfailed to apply\t{\"error\": \"write /sys/x/sriov_numvfs: cannot allocate memory\"}\n\
        2027-01-15T08:00:02.1Z\tERROR\tcontroller/controller.go:324\tReconciler error\t{\"object\": {\"name\": \"a\"}, \"error\": \"x\\ny\"}\n\
        main.go:3 a line of something else\n\
        2027-01-15T08:00:03.1Z\tERROR\tapply\tdaemon/daemon.go:380\tfailed to apply\t{\"error\": \"write /sys/x/sriov_numvfs: cannot allocate memory\"}\n\
        2027-01-15T08:00:04.1Z\tERROR\tmain.go:1\tbroken\t{\"error\": ";

    fn last_errors(log: &str) -> Vec<LoggedError> {
        let errors = LastAttempt::new(log, None).errors;
        errors.iter().map(|text| LoggedError::new(text)).collect()
    }

    #[test]
    fn the_errors_of_the_last_attempt_are_found_with_their_remedy() {
        let errors = last_errors(LOG);
        let texts: Vec<&str> = errors.iter().map(|error| &*error.text).collect();
        let expected = [
            "failed to apply: write /sys/x/sriov_numvfs: cannot allocate memory",
            "Reconciler error: x y",
        ];
        assert_eq!(texts, expected);
        assert_eq!(errors[0].known, known_errors::find(expected[0]));
        assert!(errors[0].known.is_some() && errors[1].known.is_none());
        assert_eq!(last_errors(LOG.lines().last().unwrap())[0].text, "broken");
        let long = format!(
            "t\tERROR\tm\t{{\"error\": \"{}: cannot allocate memory\"}}",
            "x".repeat(1 << 16)
        );
        let long = last_errors(&long);
        assert!(long[0].text.len() <= MAX_ERROR_BYTES && long[0].known.is_some());
    }

    fn client(answer: fn() -> (StatusCode, Vec<u8>)) -> Client {
        let service = tower::service_fn(move |request: Request<Body>| async move {
            let uri = request.uri().to_string();
            assert!(uri.contains("/namespaces/ns/pods/daemon-x/log?"), "{uri}");
            assert!(uri.contains("limitBytes=1048576&tailLines=500"), "{uri}");
            let (status, body) = answer();
            let mut response = Response::new(Body::from(body));
            *response.status_mut() = status;
            Ok::<_, kube::Error>(response)
        });
        Client::new(service, "default")
    }

    #[tokio::test]
    async fn a_log_is_read_up_to_the_limit_even_if_the_node_sends_more() {
        let endless = client(|| {
            let end = "\nt\tERROR\tm\tReconciler error\n";
            let more = "x".repeat(2 << 20);
            (StatusCode::OK, format!("{LOG}\n{more}{end}").into_bytes())
        });
        let log = DaemonLog::read(&endless, "ns", "daemon-x", None).await;
        assert_eq!(log.errors, Readable::Read(last_errors(LOG)));
    }

    #[tokio::test]
    async fn a_missing_right_is_named() {
        let denying = client(|| {
            let status = json!({"kind": "Status", "status": "Failure", "code": 403, "reason": "Forbidden", "message": "no"});
            (StatusCode::FORBIDDEN, status.to_string().into_bytes())
        });
        let log = DaemonLog::read(&denying, "ns", "daemon-x", None).await;
        let unreadable = "you have no permission to get pods/log in namespace ns".to_owned();
        let cause = crate::cli::input::cluster::UnreadableCause::Forbidden;
        assert_eq!(
            log.errors,
            Readable::Unreadable(crate::cli::input::cluster::ReadError { unreadable, cause })
        );
    }
}
