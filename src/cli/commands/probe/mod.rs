//! `sriov-operator probe`: the program in the two pods of `verify`.
//!
//! One probe answers UDP packets on a VF. The other one sends them, and finds the largest packet
//! that arrives in each direction. Neither needs a capability. Both write a [`ProbeReport`] when
//! they end.

mod interface;
mod packet;
mod responder;
mod sender;
mod socket;
#[cfg(test)]
mod tests;

use std::{
    fs,
    net::{IpAddr, SocketAddr},
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

use anyhow::{Context, Result};
use tokio::time::sleep;

use self::{interface::SysfsInterface, responder::Responder, sender::Sender, socket::ProbeSocket};
use crate::{
    base::text::error_chain,
    cli::{
        output::{self, ReportFormat, print_error},
        reports::probe::ProbeReport,
    },
    process::supervisor::stop_signals,
    settings::duration,
};

/// Exchange test packets with another pod. The command `verify` runs this in its pods.
#[derive(Debug, clap::Args)]
pub(crate) struct ProbeCommand {
    /// Network interface of the VF.
    #[arg(long, value_name = "NAME")]
    interface: String,
    /// Number that both probes of a test share. It also determines the UDP port.
    #[arg(long, value_name = "NUMBER")]
    test_id: u64,
    /// Address of the other probe. Without this flag, the probe answers. You can repeat the flag.
    #[arg(long, value_name = "ADDRESS")]
    peer: Vec<IpAddr>,
    /// Time after which the probe ends.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "10m")]
    lifetime: Duration,
    /// File that gets a copy of the report.
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
}

impl ProbeCommand {
    /// Succeeds if the probe has written its report, whatever the report says.
    pub(crate) fn run(&self) -> ExitCode {
        match self.execute() {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => {
                print_error(&error);
                ExitCode::FAILURE
            }
        }
    }

    fn execute(&self) -> Result<()> {
        // A thread for each CPU of a large node would exceed the memory limit of the pod.
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_all().build();
        let runtime = runtime.context("failed to start the runtime")?;
        let report = runtime.block_on(self.observe())?;
        let text = output::to_text(ReportFormat::JsonLine, &report)?;
        if let Some(path) = &self.report {
            fs::write(path, &text)
                .with_context(|| format!("failed to write {}", path.display()))?;
        }
        output::print(&mut output::stdout(), &text).map(drop)
    }

    async fn observe(&self) -> Result<ProbeReport> {
        // The first process of a container ignores a signal for which it has no handler.
        let mut signals = stop_signals().context("failed to handle signals")?;
        let interface = SysfsInterface::new(Path::new("/sys/class/net"), &self.interface);
        let mut report = ProbeReport::default();
        let result = tokio::select! {
            result = self.exchange(&interface, &mut report) => result,
            () = interface.wait_for_lost_carrier() => Ok(()),
            () = sleep(self.lifetime) => Ok(()),
            _ = signals.recv() => Ok(()),
        };
        report.error = result.err().map(|error| error_chain(error.as_ref()));
        report.interface = interface.read();
        Ok(report)
    }

    async fn exchange(&self, interface: &SysfsInterface, report: &mut ProbeReport) -> Result<()> {
        let Some(mtu) = interface.wait_for_carrier().await else {
            return Ok(());
        };
        let port = packet::port(self.test_id);
        if self.peer.is_empty() {
            let responder = Responder::listen(&self.interface, port, self.test_id, mtu)?;
            return responder.answer(&mut report.requests).await;
        }
        let mut senders = Vec::new();
        for address in &self.peer {
            let socket = ProbeSocket::open(&self.interface, address.is_ipv6(), 0)?;
            report.is_unbound |= !socket.is_bound;
            let peer = SocketAddr::new(*address, port);
            let mut sender = Sender::new(socket, peer, self.test_id);
            report.paths.push(sender.measure(mtu).await);
            senders.push(sender);
        }
        for sender in senders {
            sender.finish().await;
        }
        Ok(())
    }
}
