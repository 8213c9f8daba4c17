//! Returns the webhooks of the operator, and the memory and processor time of its process.

use std::{net::SocketAddrV4, path::PathBuf, time::Duration};

use anyhow::{Context, Result};
use base64::{Engine, prelude::BASE64_STANDARD};

use crate::{
    load::Target,
    support::{
        NAMESPACE,
        kinds::{Kind, MUTATING, VALIDATING, text},
        operator::WEBHOOK_PORT,
        scene::Scene,
    },
};

/// The time until the caches contain the last writes, and the memory no longer changes.
pub(crate) const SETTLES: Duration = Duration::from_secs(3);

/// A webhook path of the operator.
#[derive(Clone, Copy)]
pub(crate) enum Webhook {
    Pods,
    Validating,
    Mutating,
}

impl Webhook {
    pub(crate) fn path(self) -> &'static str {
        match self {
            Self::Pods => "/mutate",
            Self::Validating => "/validating-custom-resource",
            Self::Mutating => "/mutating-custom-resource",
        }
    }

    fn configuration(self) -> (Kind, &'static str) {
        match self {
            Self::Pods => (MUTATING, "network-resources-injector-config"),
            Self::Validating => (VALIDATING, "sriov-operator-webhook-config"),
            Self::Mutating => (MUTATING, "sriov-operator-webhook-config"),
        }
    }
}

/// Returns the webhook with the address, the name and the CA bundle that the API server uses.
pub(crate) async fn target(scene: &Scene, webhook: Webhook) -> Result<Target> {
    let (kind, name) = webhook.configuration();
    let registered = scene.admin().must_get(kind, name).await?;
    let client = &registered["webhooks"][0]["clientConfig"];
    let bundle = BASE64_STANDARD.decode(text(client, "/caBundle"))?;
    let name = format!("{}.{NAMESPACE}.svc", text(client, "/service/name"));
    let address = SocketAddrV4::new(scene.operator.pod().ip, WEBHOOK_PORT);
    Target::new(address.into(), &name, &bundle)
}

/// Returns the processor time of a process in microseconds.
pub(crate) fn cpu(process: u32) -> Result<f64> {
    let mut nanoseconds = 0_u64;
    for task in std::fs::read_dir(format!("/proc/{process}/task"))? {
        let text = std::fs::read_to_string(task?.path().join("schedstat"))?;
        let first = text.split(' ').next().unwrap_or_default();
        nanoseconds += first.parse::<u64>()?;
    }
    Ok(Duration::from_nanos(nanoseconds).as_secs_f64() * 1e6)
}

/// Returns the current and the highest memory of a process in MiB.
pub(crate) fn memory(process: u32) -> Result<(f64, f64)> {
    let [current, highest] = memory_fields(process, ["VmRSS:", "VmHWM:"])?;
    Ok((current, highest))
}

/// Returns the memory of a process without the pages of its binary and its libraries, in MiB. The
/// kernel shares those pages between processes, and can drop them.
pub(crate) fn heap(process: u32) -> Result<f64> {
    let [heap] = memory_fields(process, ["RssAnon:"])?;
    Ok(heap)
}

fn memory_fields<const N: usize>(process: u32, names: [&str; N]) -> Result<[f64; N]> {
    let status = std::fs::read_to_string(format!("/proc/{process}/status"))?;
    let mut values = [0.0; N];
    for (value, name) in values.iter_mut().zip(names) {
        let line = status
            .lines()
            .find_map(|line| line.strip_prefix(name))
            .with_context(|| format!("/proc does not contain {name}"))?;
        let kibibytes: u32 = line
            .trim()
            .trim_end_matches(" kB")
            .parse()
            .with_context(|| line.to_owned())?;
        *value = f64::from(kibibytes) / 1024.0;
    }
    Ok(values)
}

/// Resets the highest memory of a process to the current memory.
pub(crate) fn forget_peak(process: u32) -> Result<()> {
    Ok(std::fs::write(format!("/proc/{process}/clear_refs"), "5")?)
}

/// Returns the size of the binary in MiB.
pub(crate) fn binary_size() -> Result<f64> {
    let path = PathBuf::from(env!("CARGO_BIN_EXE_sriov-operator"));
    let kibibytes = u32::try_from(std::fs::metadata(path)?.len() / 1024)?;
    Ok(f64::from(kibibytes) / 1024.0)
}
