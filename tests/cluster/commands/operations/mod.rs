//! `rollout`, `verify`, `support-bundle` and `version`.
