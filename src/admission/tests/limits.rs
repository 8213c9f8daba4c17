//! The limits for size, time and memory, and the shutdown.

use super::*;
use crate::testing::logs::{Captured, second_subscriber};

#[tokio::test]
async fn a_review_that_is_too_large_is_denied() {
    let limits = ReviewLimits {
        review_bytes: 20_000,
        ..ReviewLimits::default()
    };
    let webhooks = webhooks(limits);
    let body = review(&json!({"uid": "u-1", "zobject": "x".repeat(30_000)})).to_string();
    let size = body.len().to_string();
    let with_length = webhooks.post("/mutate", body.clone()).await;
    let pieces: Vec<_> = body
        .as_bytes()
        .chunks(1000)
        .map(|piece| Ok::<_, std::io::Error>(Bytes::copy_from_slice(piece)))
        .collect();
    let counted = webhooks
        .post("/mutate", Body::from_stream(futures::stream::iter(pieces)))
        .await;
    for answer in [with_length, counted] {
        let response = answer.response();
        assert_eq!(response["uid"], "u-1");
        assert_eq!(response["allowed"], false);
        assert_eq!(response["status"]["code"], 413);
        let message = response["status"]["message"].as_str().unwrap();
        assert!(
            message.contains(&size) && message.contains("20000"),
            "{message}"
        );
    }
    // The webhook searches the uid only in the first bytes.
    let hidden = format!(
        r#"{{"request":{{"object":"{}","uid":"u-1"}}}}"#,
        "x".repeat(30_000)
    );
    let answer = webhooks.post("/mutate", hidden).await;
    assert!(answer.http_error(413).contains("20000"));
}

#[tokio::test]
async fn a_review_of_seven_mebibytes_is_accepted() {
    let mut body = review_of("x");
    body["request"]["object"]["spec"] = json!("y".repeat(7 * 1024 * 1024 - 1024));
    let answer = usual().ask("/mutate", &body).await;
    assert_eq!(answer.response()["allowed"], true);
}

#[tokio::test(start_paused = true)]
async fn the_response_arrives_before_the_deadline() {
    let begun = tokio::time::Instant::now();
    let answer = usual().ask("/mutate?timeout=2s", &review_of("hang")).await;
    assert!(answer.http_error(504).contains("deadline"));
    assert_eq!(begun.elapsed().as_millis(), 1800);
}

#[tokio::test(start_paused = true)]
async fn a_body_has_a_time_limit() {
    let begun = tokio::time::Instant::now();
    let beginning = futures::stream::iter([Ok::<_, std::io::Error>(Bytes::from_static(b"{"))]);
    let body = Body::from_stream(beginning.chain(futures::stream::pending()));
    let answer = usual().post("/mutate?timeout=30s", body).await;
    answer.http_error(408);
    assert_eq!(begun.elapsed(), ReviewLimits::default().body_time);
}

/// A body with a length, whose bytes never arrive.
struct StalledBody(u64);

impl http_body::Body for StalledBody {
    type Data = Bytes;
    type Error = std::io::Error;

    fn poll_frame(
        self: std::pin::Pin<&mut Self>,
        _: &mut std::task::Context<'_>,
    ) -> std::task::Poll<Option<Result<http_body::Frame<Bytes>, Self::Error>>> {
        std::task::Poll::Pending
    }

    fn size_hint(&self) -> http_body::SizeHint {
        http_body::SizeHint::with_exact(self.0)
    }
}

/// A flood slows the upload of a large review, and the controller of the pod waits meanwhile.
#[tokio::test(start_paused = true)]
async fn the_body_of_a_larger_pod_has_less_time() {
    for (bytes, milliseconds) in [(60_000, 9_500), (100_000, 3_000), (6_000_000, 1_000)] {
        let begun = tokio::time::Instant::now();
        let answer = usual().post("/mutate", Body::new(StalledBody(bytes))).await;
        answer.http_error(408);
        assert_eq!(begun.elapsed().as_millis(), milliseconds);
        assert_eq!(answer.retries_after(), None);
    }
}

#[tokio::test]
async fn an_incomplete_body_is_a_bad_request() {
    let pieces = [
        Ok(Bytes::from_static(b"{")),
        Err(std::io::Error::other("closed")),
    ];
    let body = Body::from_stream(futures::stream::iter(pieces));
    usual().post("/mutate", body).await.http_error(400);
}

#[tokio::test(start_paused = true)]
async fn with_too_many_reviews_the_client_must_try_again() {
    let limits = ReviewLimits {
        reviews: 1,
        ..ReviewLimits::default()
    };
    let webhooks = Arc::new(webhooks(limits));
    let busy = tokio::spawn({
        let webhooks = Arc::clone(&webhooks);
        async move { webhooks.ask("/mutate", &review_of("hang")).await.code }
    });
    tokio::time::sleep(Duration::from_millis(1)).await;
    let answer = webhooks.ask("/mutate", &review_of("x")).await;
    answer.http_error(429);
    assert_eq!(answer.retries_after(), Some("1"));
    assert_eq!(busy.await.unwrap(), 504);
    webhooks.ask("/mutate", &review_of("x")).await.response();
}

#[tokio::test(start_paused = true)]
async fn a_large_review_that_waits_does_not_block_others() {
    let webhooks = Arc::new(usual());
    let large = |name: &str| {
        let mut review = review_of(name);
        review["request"]["object"]["spec"] = json!("x".repeat(300_000));
        review
    };
    let busy = tokio::spawn({
        let webhooks = Arc::clone(&webhooks);
        let review = large("hang");
        async move { webhooks.ask("/mutate", &review).await.code }
    });
    tokio::time::sleep(Duration::from_millis(1)).await;
    webhooks.ask("/mutate", &review_of("x")).await.response();
    webhooks.ask("/mutate", &large("x")).await.response();
    assert_eq!(busy.await.unwrap(), 504);
}

#[tokio::test]
async fn the_memory_of_all_bodies_is_limited() {
    let limits = ReviewLimits {
        body_bytes: 2048,
        ..ReviewLimits::default()
    };
    let webhooks = webhooks(limits);
    webhooks.ask("/mutate", &review_of("x")).await.response();
    let answer = webhooks.post("/mutate", vec![b' '; 4096]).await;
    answer.http_error(429);
    assert_eq!(answer.retries_after(), Some("1"));
    let answer = webhooks.post("/mutate", vec![b' '; 100_000]).await;
    answer.http_error(429);
    assert_eq!(answer.retries_after(), None, "a controller would wait");
    webhooks.ask("/mutate", &review_of("x")).await.response();
}

fn request_of(client: u8, body: Body) -> HttpRequest<Body> {
    let client = std::net::IpAddr::from([10, 0, 0, client]);
    let request = HttpRequest::post("/mutate").extension(client);
    let request = request.header("content-type", "application/json");
    request.body(body).unwrap()
}

/// Starts requests of a client whose bodies never end.
fn hold(webhooks: &Arc<Webhooks>, client: u8, bytes: usize) -> Vec<tokio::task::JoinHandle<u16>> {
    let requests = (0..20).map(|_| {
        let piece = Ok::<_, std::io::Error>(Bytes::from(vec![b' '; bytes]));
        let body = futures::stream::iter([piece]).chain(futures::stream::pending());
        let webhooks = Arc::clone(webhooks);
        let request = request_of(client, Body::from_stream(body));
        tokio::spawn(async move { webhooks.send(request).await.code })
    });
    requests.collect()
}

#[tokio::test]
async fn clients_cannot_take_the_memory_from_others() {
    let limits = ReviewLimits {
        body_bytes: 100_000,
        ..ReviewLimits::default()
    };
    let webhooks = Arc::new(webhooks(limits));
    let mut held = hold(&webhooks, 1, 10_000);
    tokio::time::sleep(Duration::from_millis(50)).await;
    let review = review_of("x").to_string();
    let flooding = request_of(1, vec![b' '; 10_000].into());
    webhooks.send(flooding).await.http_error(429);
    // The reviews of all users come from the address of an API server.
    let small = request_of(1, review.clone().into());
    webhooks.send(small).await.response();
    let other = request_of(2, review.clone().into());
    webhooks.send(other).await.response();
    // Together, many clients can use all memory.
    for client in 3..13 {
        let bytes = if client < 8 { 4000 } else { 400 };
        held.extend(hold(&webhooks, client, bytes));
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    let other = request_of(2, review.into());
    webhooks.send(other).await.response();
    held.iter().for_each(tokio::task::JoinHandle::abort);
}

#[tokio::test]
async fn a_long_response_counts_until_the_client_has_received_it() {
    let limits = ReviewLimits {
        response_bytes: 200_000,
        ..ReviewLimits::default()
    };
    let webhooks = webhooks(limits);
    let request = HttpRequest::post("/mutate")
        .header("content-type", "application/json")
        .body(Body::from(review_of("long").to_string()))
        .unwrap();
    let unread = webhooks.router.clone().oneshot(request).await.unwrap();
    assert_eq!(unread.status(), 200);
    let answer = webhooks.ask("/mutate", &review_of("long")).await;
    answer.http_error(429);
    assert_eq!(answer.retries_after(), None, "a controller would wait");
    webhooks.ask("/mutate", &review_of("x")).await.response();
    drop(unread);
    webhooks.ask("/mutate", &review_of("long")).await.response();
}

#[tokio::test(start_paused = true)]
async fn after_a_shutdown_the_client_must_try_another_replica() {
    let webhooks = Arc::new(usual());
    let in_progress = tokio::spawn({
        let webhooks = Arc::clone(&webhooks);
        async move { webhooks.ask("/mutate", &review_of("hang")).await }
    });
    tokio::time::sleep(Duration::from_millis(1)).await;
    webhooks.stop.cancel();
    for answer in [
        in_progress.await.unwrap(),
        webhooks.ask("/mutate", &review_of("x")).await,
    ] {
        assert!(answer.http_error(503).contains("shutting down"));
        assert_eq!(answer.retries_after(), Some("1"));
    }
}

#[tokio::test]
async fn long_names_are_shortened_in_the_log() {
    let log = Captured::default();
    let writer = log.clone();
    let subscriber = tracing_subscriber::fmt()
        .with_max_level(tracing::Level::TRACE)
        .with_writer(move || writer.clone())
        .finish();
    let _second = second_subscriber();
    let _logging = tracing::subscriber::set_default(subscriber);
    let endless = "n".repeat(100_000);
    let webhooks = usual();
    for name in ["deny", endless.as_str()] {
        let mut review = review_of(name);
        review["request"]["namespace"] = json!(endless);
        review["request"]["kind"]["kind"] = json!(endless);
        webhooks.ask("/mutate", &review).await.response();
    }
    let mut undecodable = review_of("x");
    undecodable["request"]["operation"] = json!(endless);
    webhooks.ask("/mutate", &undecodable).await.response();
    let request = HttpRequest::builder().method(&*endless).uri("/mutate");
    let answer = webhooks.send(request.body(Body::empty()).unwrap()).await;
    answer.http_error(405);
    let log = log.text();
    assert_eq!(log.matches("denied").count(), 2, "{log}");
    assert!(log.contains("nnn...") && log.len() < 5000, "{}", log.len());
}

#[tokio::test]
async fn a_body_in_chunks_is_not_read() {
    let request = HttpRequest::post("/mutate")
        .header("content-type", "application/json")
        .header("transfer-encoding", "chunked");
    let answer = usual().send(request.body(Body::from("{}")).unwrap()).await;
    assert!(answer.http_error(411).contains("Content-Length"));
}
