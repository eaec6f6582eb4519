//! A development site whose InfiniBand is the lab's subnet, with the real agent between them.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use anyhow::{Context as _, Result};
use proto::{
    forge::forge_client::ForgeClient,
    site::{GetFabricRequest, site_client::SiteClient},
};
use serde_json::{Value, json};
use testbed::{Binaries, DevSite, Process};
use tonic::transport::Channel;

use super::subnet::Subnet;
use crate::{sandbox::write_script, wait::until};

pub(super) const PAUSE: Duration = Duration::from_millis(150);

pub(super) struct Site {
    pub(super) dev: DevSite,
    pub(super) subnet: Subnet,
    pub(super) agent: Process,
    pub(super) channel: Channel,
    /// By host.
    pub(super) guids: BTreeMap<String, Vec<u64>>,
}

/// A `PATH` whose `kill` fails while the directory has a file named `deaf`.
fn path_with_own_kill(directory: &Path) -> Result<String> {
    let programs = directory.join("bin");
    fs::create_dir(&programs)?;
    write_script(&programs.join("kill"), "#!/bin/sh\ntest ! -e deaf && PATH=${PATH#*:} exec kill \"$@\"\n")?;
    Ok(format!("{}:{}", programs.display(), std::env::var("PATH")?))
}

impl Site {
    /// `settings` are further lines for the agent.
    pub(super) async fn start(hosts: usize, settings: &str) -> Result<Self> {
        Self::with_spares(hosts, settings, &[]).await
    }

    /// The fabric also has adapters with these GUIDs, which are in no host.
    pub(super) async fn with_spares(hosts: usize, settings: &str, spares: &[u64]) -> Result<Self> {
        let dev = DevSite::start(&["--external-fabric", "--hosts", &hosts.to_string()]).await?;
        let (channel, mut guids) = (Channel::from_shared(dev.url())?.connect_lazy(), BTreeMap::new());
        for number in 1..=hosts {
            let request = GetFabricRequest { host: testbed::host_name(number) };
            let ports = async || {
                anyhow::Ok(SiteClient::new(channel.clone()).get_fabric(request.clone()).await?.into_inner().ports)
            };
            // Only the first hosts of a development site have an inventory.
            if ports().await?.is_empty() {
                let report = testbed::inventory_report(&(&testbed::host_id(number)).into(), "", "");
                ForgeClient::new(channel.clone()).discover_machine(report).await?;
            }
            let own =
                ports().await?.into_iter().map(|port| u64::from_str_radix(port.guid.trim_start_matches("0x"), 16));
            guids.insert(request.host.clone(), own.collect::<Result<Vec<_>, _>>()?);
        }
        let subnet = Subnet::start(&Vec::from_iter(guids.values().flatten().chain(spares).copied()))?;
        let (files, mut command) = (&subnet.files, Command::new(Binaries::ready(false)?.path("fabric-agent")));
        command.args(["--config", "agent.toml"]).current_dir(&files.0).env("PATH", path_with_own_kill(&files.0)?);
        let agent = Process::new("fabric-agent", command, files.0.join("agent.log"));
        let mut site = Self { dev, subnet, agent, channel, guids };
        let (files, prefix) = (&site.subnet.files, &site.subnet.prefix);
        let opensm =
            json!({ "partitions_file": files.partitions(), "config_file": files.config(), "diags_prefix": prefix });
        site.configure(settings, json!({ "opensm": opensm }))?;
        site.until("all ports to be read", |site| Ok(site.json("ib status")?["port_counts"]["unread"] == 0))?;
        Ok(site)
    }

    /// Starts the agent anew, for this subnet manager.
    pub(super) fn configure(&mut self, settings: &str, manager: Value) -> Result<()> {
        let text = format!(
            "controller = '{}'\nstate_dir = 'state'\n{settings}\n{}",
            self.dev.url(),
            toml::to_string(&manager)?
        );
        self.agent.kill();
        fs::write(self.file("agent.toml"), text)?;
        self.agent.start()
    }

    /// A file beside OpenSM's. While there is one named `deaf`, the agent cannot signal.
    pub(super) fn file(&self, name: &str) -> PathBuf {
        self.subnet.files.0.join(name)
    }

    /// What a `sitectl` command prints as JSON.
    pub(super) fn json(&self, line: &str) -> Result<Value> {
        serde_json::from_str(&self.dev.must(&format!("{line} -o json"))?)
            .with_context(|| format!("read sitectl {line}"))
    }

    pub(super) fn until(&self, what: &str, holds: impl Fn(&Self) -> Result<bool>) -> Result<()> {
        until(PAUSE, || Ok(Vec::from_iter((!holds(self)?).then(|| what.to_owned()))))
    }

    /// Waits until a `sitectl` command prints a text, whether it succeeds or not.
    pub(super) fn until_said(&self, line: &str, text: &str) -> Result<()> {
        self.until(&format!("`sitectl {line}` to say `{text}`"), |site| Ok(site.dev.sitectl(line)?.1.contains(text)))
    }
}
