//! Reads the head of a request: its method, its media type and its time limit.

use std::time::Duration;

use http::{
    Method,
    header::{CONTENT_TYPE, TRANSFER_ENCODING},
    request::Parts,
};

use super::http_error::HttpError;
use crate::base::text::quote;

/// Checks that a request is a POST of JSON. An empty body needs no type.
pub(super) fn check_head(parts: &Parts, is_empty: bool) -> Result<(), HttpError> {
    if parts.method != Method::POST {
        return Err(HttpError::Method(parts.method.clone()));
    }
    // An API server always sends the length. Chunk headers can have any length, and the limits of a
    // body do not count them.
    if parts.headers.contains_key(TRANSFER_ENCODING) {
        return Err(HttpError::TransferEncoding);
    }
    let media_type = parts
        .headers
        .get(CONTENT_TYPE)
        .map_or(&b""[..], |value| value.as_bytes());
    let essence = media_type
        .split(|byte| *byte == b';')
        .next()
        .unwrap_or_default();
    let is_json = essence
        .trim_ascii()
        .eq_ignore_ascii_case(b"application/json");
    let is_missing = is_empty && media_type.is_empty();
    if !is_json && !is_missing {
        let media_type = String::from_utf8_lossy(media_type);
        return Err(HttpError::ContentType(quote(&media_type)));
    }
    Ok(())
}

/// Returns the time limit for a decision: the timeout of the API server, which is 1 to 30 seconds,
/// minus the time for the response.
pub(super) fn time_limit(query: Option<&str>) -> Duration {
    let mut parameters = query.into_iter().flat_map(|query| query.split('&'));
    let timeout = parameters.find_map(|parameter| {
        parameter
            .strip_prefix("timeout=")?
            .strip_suffix('s')?
            .parse()
            .ok()
    });
    let timeout = Duration::from_secs(timeout.unwrap_or(10).clamp(1, 30));
    timeout.saturating_sub((timeout / 10).min(Duration::from_millis(500)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_limit_is_shorter_than_the_timeout_of_the_api_server() {
        for (query, milliseconds) in [
            (Some("timeout=10s"), 9_500),
            (Some("a=b&timeout=2s"), 1_800),
            (Some("timeout=1s"), 900),
            (Some("timeout=3600s"), 29_500),
            (Some("timeout=soon"), 9_500),
            (Some("timeout=99999999999999999999s"), 9_500),
            (None, 9_500),
        ] {
            assert_eq!(
                time_limit(query),
                Duration::from_millis(milliseconds),
                "{query:?}"
            );
        }
    }
}
