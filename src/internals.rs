//! The items that the tests, the fuzzers and the benchmark of this repository need. This module
//! promises nothing.

pub use crate::{
    base::{field_error::join_errors, object::ObjectName},
    certs::bundle::Bundle,
    cli::{
        Cli, KubectlPlugin, input::files::images::DeployedImage,
        preview::api_server::schema::Schema,
    },
    k8s::apply::{AdoptedFields, Kind, KindWatch, Preview, patch_params},
    observe::metrics::Metrics,
    rules::{model::Cluster, node::config_daemon::known_errors::KNOWN_ERRORS},
    settings::{MULTUS_NAMESPACE, Settings, WebhookSettings, tls::TlsSettings},
};

pub mod admission {
    pub use crate::admission::{
        AdmissionRequest, AdmissionWebhook, CustomResource, Decision, DecisionError,
        DecisionResult, DefaultingWebhook, Denial, ReviewLimits, new_pod, router,
    };
}

pub mod files {
    pub use crate::cli::input::files::{
        file::FileLimit,
        input::{Document, add_documents},
    };
}

pub mod inject {
    pub use crate::rules::inject::{
        CONFIG_KEY, ControlSwitches, Injection, KnownNads, LoadedControlSwitches, Nad, Nads,
        PodReview, VfNetworks, decide, match_condition, selection::parse as parse_selection,
    };
}

pub mod render {
    pub use crate::rules::render::{
        CONTROL_SWITCHES, Component, DesiredComponent, Owners, RenderInput, Renderer,
        WebhookRegistration, all,
    };
}

pub mod server {
    pub use crate::server::{
        ListenerMetrics, ServerOptions, ServerShutdown, bind, serve,
        tls::configure as configure_tls,
    };
}

pub mod validate {
    pub use crate::rules::validate::{
        ResourceKind, Validation, ValidationSettings, ValidationSubject, claims,
        default_node_policy, validate,
    };
}
