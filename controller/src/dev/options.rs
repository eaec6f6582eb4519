//! The options of `site-controller dev`.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};

use anyhow::{Result, anyhow, ensure};

/// Where `sitectl` looks for a controller unless it is told otherwise.
pub(super) const USUAL_ADDRESS: SocketAddr = loopback(1079);

/// Size and ports of a development site.
#[derive(Debug, Clone, clap::Args)]
#[command(
    next_help_heading = "Options of the development site",
    after_help = "\
--rules DIRECTORY runs your rules instead of the built-in ones. The other options of a real site are refused.

Examples:
  site-controller dev
  site-controller dev --hosts 200 --rules my-site/rules
  site-controller dev --port 0     # beside another controller"
)]
pub struct Options {
    /// Number of simulated hosts, each with one DPU.
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u16).range(1..=2_000))]
    pub(super) hosts: u16,
    /// How many of them start with their BIOS set up and their GPUs and InfiniBand ports known. More take longer to start.
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u16).range(8..=40))]
    pub(super) prepared_hosts: u16,
    /// Port of the API; 0 chooses a free one. With another port than 1079, the other two default to 0 [default: 1079]
    #[arg(long)]
    port: Option<u16>,
    /// Port of the web page [default: 1081]
    #[arg(long, value_name = "PORT")]
    ui_port: Option<u16>,
    /// Port of the metrics [default: 1080]
    #[arg(long, value_name = "PORT")]
    metrics_port: Option<u16>,
    /// Leaves InfiniBand to a `fabric-agent` of your own, e.g. on ibsim, and waives `enforcement`, which that lacks.
    #[arg(long)]
    pub(super) external_fabric: bool,
    /// Hosts with the label `dpf=yes` get their DPUs from DPF, by a `dpf-worker` of your own.
    #[arg(long)]
    pub(super) dpf: bool,
    /// Rents out only hosts with approved firmware. Without this, other firmware only raises an alert.
    #[arg(long)]
    pub(super) enforce_measured_boot: bool,
}

/// The addresses to listen on, all on loopback.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Listen {
    pub(super) grpc: SocketAddr,
    pub(super) page: SocketAddr,
    pub(super) metrics: SocketAddr,
}

const fn loopback(port: u16) -> SocketAddr {
    SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), port)
}

impl Options {
    /// The addresses that the options and `--listen` ask for.
    pub(super) fn listen(&self, listen: Option<SocketAddr>) -> Result<Listen> {
        ensure!(listen.is_none() || self.port.is_none(), "give --port or --listen, not both");
        let grpc = listen.or(self.port.map(loopback)).unwrap_or(USUAL_ADDRESS);
        ensure!(grpc.ip().is_loopback(), "--listen {grpc}: a development site listens only on loopback");
        let port = |given: Option<u16>, usual| loopback(given.unwrap_or(if grpc == USUAL_ADDRESS { usual } else { 0 }));
        Ok(Listen { grpc, page: port(self.ui_port, 1081), metrics: port(self.metrics_port, 1080) })
    }
}

impl Listen {
    /// Takes the ports until the result is dropped, so that no simulated BMC gets one of them.
    pub(super) fn reserve(&self) -> Result<Vec<TcpListener>> {
        let all = [("--port", self.grpc), ("--ui-port", self.page), ("--metrics-port", self.metrics)];
        let bind = |(option, address): (&str, SocketAddr)| {
            TcpListener::bind(address).map_err(|error| {
                anyhow!("cannot listen on {address}: {error}. Choose another port with {option}; 0 takes a free one")
            })
        };
        all.into_iter().map(bind).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_api_port_frees_the_usual_ports() {
        for (port, ui_port, ports) in [
            (None, None, [1079, 1081, 1080]),
            (None, Some(8080), [1079, 8080, 1080]),
            (Some(0), None, [0, 0, 0]),
            (Some(2079), Some(2081), [2079, 2081, 0]),
        ] {
            let listen = Options {
                dpf: false,
                enforce_measured_boot: false,
                hosts: 1,
                prepared_hosts: 8,
                port,
                ui_port,
                metrics_port: None,
                external_fabric: false,
            }
            .listen(None)
            .unwrap();
            assert_eq!([listen.grpc, listen.page, listen.metrics], ports.map(loopback));
        }
    }
}
