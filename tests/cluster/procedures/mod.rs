//! The procedures whose failure hurts. Each test runs the commands of the pages with the real Helm,
//! kubectl, Argo CD and cert-manager.

mod argocd;
mod by_hand;
mod cert_manager;
mod certificates;
mod deploy;
mod flux;
mod forgotten_values;
mod gitops;
mod job_pod;
mod migration;
mod outage;
mod private_path;
mod real_cert_manager;
mod release;
mod restore;
mod rollback;
mod servers;
mod teams;
mod toggles;
mod uninstallation;
