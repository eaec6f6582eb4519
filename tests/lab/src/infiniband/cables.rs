//! Adapters are put on other cables, and replaced under a tenant. OpenSM is asked for paths, also while UFM's stand-in
//! writes its partitions.

use std::fs;

use anyhow::{Context as _, Result, ensure};
use serde_json::json;

use super::{
    site::Site,
    ufm::{TOKEN, Ufm},
};

const SETTINGS: &str = "period = {poll_secs = 0.2, survey_secs = 1, ports_per_survey = 4}";
const RED: &str = "host-3";
const GREEN: &str = "host-4";
/// Red has this host too. Nobody touches it, so a path from it shows who has red's key.
const WITNESS: &str = "host-5";
/// These adapters are in no host. Each subnet manager's round uses one as a replacement.
const SPARES: [u64; 2] = [0x0002_c903_0000_0011, 0x0002_c903_0000_0021];
/// Red's and green's hosts are on the first leaf, whose ports from this one on have no cable.
const FIRST_FREE_PORT: usize = 33;

struct Lab {
    site: Site,
    ufm: Option<Ufm>,
    /// The first leaf has this GUID, without `0x`.
    leaf: String,
}

/// A host's port, as the site shows it.
struct CabledPort {
    guid: u64,
    switch: String,
    switch_port: usize,
}

pub(super) async fn play() -> Result<()> {
    let site = Site::with_spares(6, SETTINGS, &SPARES).await?;
    let mut lab = Lab { leaf: port_of(&site, RED, 0)?.switch, site, ufm: None };
    lab.let_tenants_in()?;
    for (index, (manager, spare)) in ["OpenSM", "UFM"].into_iter().zip(SPARES).enumerate() {
        if manager == "UFM" {
            lab.change_to_ufm()?;
        }
        lab.mix_up(index)?;
        println!(
            "{manager}: an adapter had no key on another tenant's cable, nor on its own before an operator's word"
        );
        lab.recable(index)?;
        println!("{manager}: an adapter has kept its key on a new cable");
        lab.replace(index, spare)?;
        println!("{manager}: one command has given a replacement the tenant's key");
    }
    Ok(())
}

fn port_of(site: &Site, host: &str, index: usize) -> Result<CabledPort> {
    let status = site.json(&format!("ib status {host}"))?;
    let text = |field: &str| status["ports"][index][field].as_str().unwrap_or_default().trim_start_matches("0x");
    let (switch, switch_port) = text("cable").split_once('/').context("the site knows no cable of a port")?;
    Ok(CabledPort {
        guid: u64::from_str_radix(text("guid"), 16)?,
        switch: switch.to_owned(),
        switch_port: switch_port.parse()?,
    })
}

impl Lab {
    fn let_tenants_in(&self) -> Result<()> {
        for (tenant, prefix) in [("red", "10.21.0.0/24"), ("green", "10.21.1.0/24")] {
            self.site.dev.must(&format!("vpc create {tenant} --tenant {tenant} --prefix {prefix}"))?;
            self.site.dev.must(&format!("ib create {tenant} --tenant {tenant}"))?;
        }
        for (host, tenant) in [(RED, "red"), (WITNESS, "red"), (GREEN, "green")] {
            let line = format!("instance create --host {host} --vpc {tenant} --ib {tenant} --allow-unhealthy");
            self.site.until(&format!("{host} to be free"), |site| Ok(site.dev.sitectl(&line)?.0))?;
        }
        self.until_settled()
    }

    fn until_settled(&self) -> Result<()> {
        self.site.until("all ports to be as wanted", |site| Ok(site.json("ib status")?["ports"] == json!([])))
    }

    fn has_reds_key(&self, guid: u64) -> Result<bool> {
        self.site.subnet.has_path(port_of(&self.site, WITNESS, 0)?.guid, guid)
    }

    fn unplug(&mut self, guid: u64) -> Result<()> {
        self.site.subnet.set_link(guid, false)?;
        if let Some(ufm) = &self.ufm {
            ufm.lock().ports.insert(guid, false);
        }
        Ok(())
    }

    fn plug(&mut self, guid: u64, switch_port: usize) -> Result<()> {
        self.site.subnet.change_links(&format!("Link \"h{guid:x}\"[1] \"leaf0\"[{switch_port}]"))?;
        if let Some(ufm) = &self.ufm {
            let mut fabric = ufm.lock();
            fabric.ports.insert(guid, true);
            fabric.peers.insert(guid, format!("{}_{switch_port}", self.leaf));
        }
        Ok(())
    }

    fn mix_up(&mut self, index: usize) -> Result<()> {
        let red = port_of(&self.site, RED, index)?;
        let green = port_of(&self.site, GREEN, index)?;
        // The agent looks away at first, which shows that only it takes the key.
        self.site.agent.signal("STOP")?;
        self.unplug(red.guid)?;
        self.unplug(green.guid)?;
        self.plug(red.guid, green.switch_port)?;
        self.site.until("the adapter to take its key along", |_| self.has_reds_key(red.guid))?;
        self.site.agent.signal("CONT")?;
        for host in [RED, GREEN] {
            self.site.until_said(&format!("host show {host}"), "IbPortConflict")?;
            self.site.until_said(&format!("host accept-parts {host}"), "--moved")?;
        }
        self.site.until("the adapter to lose its key", |_| Ok(!self.has_reds_key(red.guid)?))?;

        self.unplug(red.guid)?;
        self.plug(red.guid, red.switch_port)?;
        self.plug(green.guid, green.switch_port)?;
        // The fabric looks the same if the adapters are mixed up, and somebody has swapped their cables.
        self.site.until_said(&format!("host show {RED}"), "may be in that machine")?;
        ensure!(!self.has_reds_key(red.guid)?, "the old cable has given the key back");
        for host in [RED, GREEN] {
            self.site.dev.must(&format!("host accept-parts {host} --moved cables"))?;
        }
        self.until_settled()?;
        self.site.until("the adapter to have its key again", |_| self.has_reds_key(red.guid))?;
        ensure!(!self.has_reds_key(green.guid)?, "green has a path to red");
        Ok(())
    }

    fn recable(&mut self, index: usize) -> Result<()> {
        let red = port_of(&self.site, RED, index)?;
        self.unplug(red.guid)?;
        self.plug(red.guid, FIRST_FREE_PORT + index)?;
        self.site.until_said(&format!("host show {RED}"), "IbCableChanged")?;
        self.site.until("a path over the new cable", |_| self.has_reds_key(red.guid))?;
        self.site.dev.must(&format!("host accept-parts {RED}"))?;
        self.until_settled()
    }

    fn replace(&mut self, index: usize, spare: u64) -> Result<()> {
        let old = port_of(&self.site, RED, index)?;
        let show = format!("instance show {RED}");
        self.unplug(old.guid)?;
        self.site.until_said(&show, "InfiniBand is down on 1 of 8 ports")?;
        self.unplug(spare)?;
        self.plug(spare, old.switch_port)?;
        self.site.until_said("ib status", &format!("has had the GUID {spare:#018x}"))?;
        ensure!(!self.has_reds_key(spare)?, "an unknown adapter has a tenant's key");
        self.site.dev.must(&format!("host accept-parts {RED}"))?;
        self.site.until_said(&show, "8 ports  confirmed by the fabric")?;
        self.site.until("a path to the replacement", |_| self.has_reds_key(spare))?;
        self.until_settled()
    }

    /// The stand-in names the cables of red's host, which would otherwise seem to be off, and those that are plugged later.
    /// The others stay known.
    fn change_to_ufm(&mut self) -> Result<()> {
        self.site.agent.kill();
        let guids = Vec::from_iter(self.site.guids.values().flatten().copied().chain(SPARES));
        let (ufm, url, certificate) = Ufm::start(self.site.subnet.files.clone(), &guids)?;
        for index in 0..self.site.guids[RED].len() {
            let port = port_of(&self.site, RED, index)?;
            ufm.lock().peers.insert(port.guid, format!("{}_{}", port.switch, port.switch_port));
        }
        self.ufm = Some(ufm);
        fs::write(self.site.file("ufm.pem"), certificate)?;
        fs::write(self.site.file("ufm-token"), TOKEN)?;
        let manager = json!({ "ufm": { "url": url, "certificate": "ufm.pem", "secret_file": "ufm-token" } });
        self.site.configure(SETTINGS, manager)?;
        let red = port_of(&self.site, RED, 0)?;
        self.site.until("UFM to have red's partition", |_| self.has_reds_key(red.guid))?;
        self.until_settled()
    }
}
