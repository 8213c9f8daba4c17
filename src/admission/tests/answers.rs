//! The responses to valid reviews, invalid requests and bugs.

use super::*;

#[tokio::test]
async fn a_response_has_the_uid_of_the_request() {
    for path in PATHS {
        let answer = usual().ask(path, &review_of("anything")).await;
        assert_eq!(answer.response(), &json!({"uid": "u-1", "allowed": true}));
    }
}

#[tokio::test]
async fn a_response_contains_the_patch_and_the_warnings() {
    let answer = usual().ask("/mutate", &review_of("patch")).await;
    let response = answer.response();
    assert_eq!(response["patchType"], "JSONPatch");
    assert_eq!(response["warnings"], json!(["odd"]));
    let patch = BASE64_STANDARD
        .decode(response["patch"].as_str().unwrap())
        .unwrap();
    assert!(serde_json::from_slice::<json_patch::Patch>(&patch).is_ok());
}

#[tokio::test]
async fn a_denial_has_the_http_status_200() {
    let answer = usual()
        .ask("/validating-custom-resource", &review_of("deny"))
        .await;
    assert_eq!(
        answer.response(),
        &json!({
            "uid": "u-1", "allowed": false,
            "status": {"code": 403, "reason": "Forbidden", "message": "not now"},
        })
    );
}

#[tokio::test]
async fn requests_need_a_known_path_the_method_post_and_json() {
    let webhooks = usual();
    let body = || Body::from(review_of("x").to_string());
    for method in ["GET", "PUT", "HEAD", "DELETE", "PATCH", "OPTIONS"] {
        let request = HttpRequest::builder().method(method).uri("/mutate");
        let answer = webhooks.send(request.body(body()).unwrap()).await;
        assert_eq!(answer.code, 405, "{method}");
        assert_eq!(answer.headers["allow"], "POST");
        if method != "HEAD" {
            assert!(answer.http_error(405).contains(method));
        }
    }
    for (content_type, accepted) in [
        ("application/json", true),
        ("application/json; charset=utf-8", true),
        ("Application/JSON;charset=UTF-8", true),
        ("application/json ; a=b", true),
        ("application/yaml", false),
        ("application/jsonp", false),
        ("text/plain", false),
        ("", false),
    ] {
        let request = HttpRequest::post("/mutate").header("content-type", content_type);
        let answer = webhooks.send(request.body(body()).unwrap()).await;
        if accepted {
            answer.response();
        } else {
            assert!(answer.http_error(415).contains("application/json"));
        }
    }
    let answer = webhooks
        .send(HttpRequest::post("/mutate").body(body()).unwrap())
        .await;
    answer.http_error(415);
    // An empty request needs no Content-Type, as with the upstream operator.
    let empty = HttpRequest::post("/mutate").body(Body::empty()).unwrap();
    webhooks.send(empty).await.http_error(400);
    let answer = webhooks.ask("/mutated", &review_of("x")).await;
    assert!(answer.http_error(404).contains("/mutate"));
}

#[tokio::test]
async fn a_webhook_that_is_not_served_has_no_path() {
    let pods = Arc::new(TestWebhook {
        path: "/mutate",
        fails_call: false,
    });
    let webhooks = Webhooks {
        router: router(
            [pods as Arc<dyn AdmissionWebhook>],
            ReviewLimits::default(),
            CancellationToken::new(),
            &Metrics::default(),
        ),
        ..usual()
    };
    webhooks.ask("/mutate", &review_of("x")).await.response();
    let answer = webhooks
        .ask("/mutating-custom-resource", &review_of("x"))
        .await;
    answer.http_error(404);
}

#[tokio::test]
async fn a_body_without_a_review_is_a_bad_request() {
    let webhooks = usual();
    for (body, message) in [
        ("", "failed to decode"),
        ("{", "failed to decode"),
        ("null", "failed to decode"),
        (
            r#"{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview"}"#,
            "no request",
        ),
        (
            r#"{"apiVersion":"admission.k8s.io/v1beta1","kind":"AdmissionReview","request":{"uid":"u"}}"#,
            "v1beta1",
        ),
        (r#"{"apiVersion":"v1","kind":"Pod","metadata":{}}"#, "Pod"),
    ] {
        let answer = webhooks.post("/mutate", body).await;
        assert!(
            answer.http_error(400).contains(message),
            "{body}: {}",
            answer.body
        );
    }
}

#[tokio::test]
async fn an_invalid_request_with_a_uid_is_denied() {
    let webhooks = usual();
    for body in [
        review(&json!({"uid": "u-9", "operation": "EAT"})).to_string(),
        review(&json!({"uid": "u-9", "operation": "CREATE", "kind": "Pod"})).to_string(),
        // Invalid JSON inside the object.
        r#"{"kind":"AdmissionReview","request":{"uid":"u-9","object":{"a":]}}"#.to_owned(),
    ] {
        let answer = webhooks.post("/mutate", body).await;
        let response = answer.response();
        assert_eq!(response["uid"], "u-9");
        assert_eq!(response["allowed"], false);
        assert_eq!(response["status"]["code"], 400);
    }
}

#[tokio::test]
async fn a_panic_denies_the_request() {
    let webhooks_that_fail = usual();
    for path in PATHS {
        let answer = webhooks_that_fail.ask(path, &review_of("panic")).await;
        let response = answer.response();
        assert_eq!(response["uid"], "u-1");
        assert_eq!(response["allowed"], false);
        assert_eq!(response["status"]["code"], 500);
        let message = response["status"]["message"].as_str().unwrap();
        assert!(message.contains("u-1") && !message.contains("on request"));
    }
    let text = webhooks_that_fail.metrics.encode().unwrap();
    let counted = r#"sriov_operator_admission_errors_total{webhook="/mutate",error="panic"} 1"#;
    assert!(text.contains(counted), "{text}");
}

#[tokio::test]
async fn a_bug_denies_the_request() {
    let strict = usual();
    let answer = strict.ask("/mutate", &review_of("bug")).await;
    let response = answer.response();
    assert_eq!(
        (&response["uid"], &response["allowed"]),
        (&json!("u-1"), &json!(false))
    );
    assert_eq!(response["status"]["code"], 500);
    let message = response["status"]["message"].as_str().unwrap();
    assert!(message.contains("the patch cannot be written"), "{message}");
    let text = strict.metrics.encode().unwrap();
    let counted = r#"sriov_operator_admission_errors_total{webhook="/mutate",error="handler"} 1"#;
    assert!(text.contains(counted), "{text}");
}

#[tokio::test]
async fn after_a_bug_of_the_injector_the_failure_policy_of_each_entry_decides() {
    let injector = serve(ReviewLimits::default(), true);
    for name in ["bug", "panic"] {
        let answer = injector.ask("/mutate", &review_of(name)).await;
        let message = answer.http_error(500);
        assert!(message.starts_with("internal error"), "{message}");
        assert!(message.contains("u-1"), "{message}");
        assert_eq!(answer.retries_after(), None);
    }
}

#[tokio::test]
async fn without_a_filled_cache_the_client_must_try_again() {
    let answer = usual().ask("/mutate", &review_of("unavailable")).await;
    assert_eq!(answer.http_error(503), "nodes are not listed yet");
    assert_eq!(answer.retries_after(), Some("1"));
    assert_eq!(answer.body["details"]["retryAfterSeconds"], 1);
}

#[tokio::test]
async fn requests_and_decisions_are_counted() {
    let webhooks = usual();
    webhooks
        .ask("/mutate", &review_of("patch"))
        .await
        .response();
    webhooks.ask("/mutate", &review_of("deny")).await.response();
    webhooks.post("/mutate", "{").await.http_error(400);
    let text = webhooks.metrics.encode().unwrap();
    for line in [
        r#"controller_runtime_webhook_requests_total{webhook="/mutate",code="200"} 2"#,
        r#"controller_runtime_webhook_requests_total{webhook="/mutate",code="400"} 1"#,
        r#"controller_runtime_webhook_requests_in_flight{webhook="/mutate"} 0"#,
        r#"sriov_operator_admission_decisions_total{webhook="/mutate",operation="CREATE",outcome="patched"} 1"#,
        r#"sriov_operator_admission_decisions_total{webhook="/mutate",operation="CREATE",outcome="denied"} 1"#,
    ] {
        assert!(
            text.lines().any(|found| found == line),
            "no {line} in\n{text}"
        );
    }
}
