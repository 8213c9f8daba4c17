//! The procedures whose failure hurts. Each test runs the commands of the pages with the real Helm,
//! kubectl and Argo CD.

mod argocd;
mod by_hand;
mod certificates;
mod deploy;
mod gitops;
mod outage;
mod release;
mod restore;
mod upgrade;
