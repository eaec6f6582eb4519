//! The commands that an agent runs on its DPU. `nv` and `cl-acltool` call their stand-ins, which answer, and then make
//! the DPU's namespace run what those have accepted. Other programs run in the namespace as they are.

use std::{
    fs,
    io::ErrorKind,
    os::unix::process::CommandExt as _,
    path::PathBuf,
    process::{Command, ExitCode},
};

use anyhow::{Context as _, Result};
use clap::Parser as _;
use testbed::{Answer, DpuDir, NvArgs, Revisions, Tree, run_acltool, run_nv, run_supervisorctl};

use crate::{
    daemon::{Daemon, directory},
    fabric::UPLINKS,
    frr,
    model::{Filters, Model},
    netns::{inside, ip, run},
    topology::Dpu,
};

/// This is supervisord's name for the DHCP server.
const DHCP_SERVICE: &str = "dpu-agent-dhcpd";

/// HBN on a DPU of the lab.
pub(crate) struct Hbn(pub(crate) Dpu);

impl Hbn {
    pub(crate) fn file(&self, name: &str) -> PathBuf {
        directory(self.0.name).join(name)
    }

    /// Runs a command for the agent. An error is also left for [`Self::failure`].
    pub(crate) fn serve(&self, program: &str, words: &[String]) -> Result<ExitCode> {
        let dir = DpuDir::at(directory(self.0.name))?;
        dir.note(&[&[program.to_owned()], words].concat())?;
        let outcome = match program {
            "nv" => self.nv(&dir, words),
            "cl-acltool" => self.acltool(&dir, words),
            "supervisorctl" => match words {
                [verb, name] if name == DHCP_SERVICE => self.supervise_dhcp(verb),
                _ => run_supervisorctl(&dir, words),
            },
            "vtysh" => Ok(match words {
                [option, command] if option == "-c" => frr::ask_bgpd(self.0.name, command)
                    .map_or_else(|error| Answer::fails(format!("{error:#}\n")), Answer::says),
                _ => Answer::fails("only -c COMMAND is known\n"),
            }),
            _ => return inside(self.0.name, || Err(Command::new(program).args(words).exec().into())),
        };
        if let Err(error) = &outcome {
            fs::write(self.file("failure"), format!("{error:#}"))?;
        }
        Ok(outcome?.print()?)
    }

    /// Why the namespace could not be made to run what the agent gave it.
    pub(crate) fn failure(&self) -> Option<String> {
        fs::read_to_string(self.file("failure")).ok()
    }

    /// What the namespace runs.
    pub(crate) fn model(&self) -> Result<Model> {
        match fs::read_to_string(self.file("model.json")) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Model::default()),
            text => Ok(serde_json::from_str(&text?)?),
        }
    }

    fn nv(&self, dir: &DpuDir, words: &[String]) -> Result<Answer> {
        let verb: Vec<&str> = words.iter().map(String::as_str).collect();
        if let ["config", "replace" | "patch", file] = verb[..] {
            // What is not YAML is left to the stand-in, which has NVUE's messages.
            if let Ok(tree) = Tree::parse(&fs::read_to_string(self.file(file.trim_start_matches('/')))?) {
                Model::of(&tree, self.0.number)?;
            }
        }
        let answer = run_nv(dir, NvArgs::try_parse_from(["nv"].iter().chain(&verb))?)?;
        if verb.starts_with(&["config", "apply"]) {
            self.program(&Model::of(&Revisions::open(dir)?.running()?, self.0.number)?)?;
            self.filter_frames(dir)?;
        }
        Ok(answer)
    }

    fn acltool(&self, dir: &DpuDir, words: &[String]) -> Result<Answer> {
        let answer = run_acltool(dir, words)?;
        self.load(&Filters::of_policy(&dir.installed_policy().unwrap_or_default())?)?;
        self.filter_frames(dir)?;
        Ok(answer)
    }

    /// Loads the policy's rules for frames. They matter only with a segment, which user-mode Linux never gets.
    fn filter_frames(&self, dir: &DpuDir) -> Result<()> {
        if !self.model()?.links.has_segment() {
            return Ok(());
        }
        let rules = Filters::frame_rules(&dir.installed_policy().unwrap_or_default());
        inside(self.0.name, || run("ebtables-nft-restore", &rules).map(drop))
    }

    /// Changes what differs. FRR is restarted for a new configuration, unless only static routes come or go.
    fn program(&self, new: &Model) -> Result<()> {
        let (node, old) = (self.0.name, self.model()?);
        let edits = if new.links == old.links { new.routing.route_edits_after(&old.routing) } else { None };
        let restart = (new.routing != old.routing && edits.is_none()) || new.links.devices != old.links.devices;
        if restart {
            frr::stop(node)?;
        }
        if new.filters != old.filters {
            self.load(&new.filters)?;
        }
        if new.links != old.links {
            ip(node, &new.links.commands_after(&old.links))?;
        }
        if restart {
            frr::start(node, &new.routing)?;
        } else if let Some(edits) = &edits {
            frr::edit(node, edits)?;
        }
        fs::write(self.file("model.new"), serde_json::to_string_pretty(new)?)?;
        Ok(fs::rename(self.file("model.new"), self.file("model.json"))?)
    }

    /// Leaves the DPU as a loss of power does: its uplinks go down before BGP can withdraw a route, and NVUE forgets
    /// its configuration.
    pub(crate) fn lose_power(&self) -> Result<()> {
        ip(self.0.name, &UPLINKS.map(|uplink| format!("link set {uplink} down")))?;
        self.dhcp_server().stop()?;
        self.program(&Model::default())?;
        Ok(fs::remove_dir_all(self.file("nv"))?)
    }

    fn load(&self, filters: &Filters) -> Result<()> {
        // User-mode Linux has no nftables for IP.
        inside(self.0.name, || {
            run("iptables-legacy-restore --wait", &filters.ipv4)?;
            run("ip6tables-legacy-restore --wait", &filters.ipv6).map(drop)
        })
    }

    /// Removes all filters, to show what they stop. Returns them for [`Self::restore_filters`].
    pub(crate) fn remove_filters(&self) -> Result<Filters> {
        let save = |program| inside(self.0.name, || run(program, ""));
        let saved = Filters { ipv4: save("iptables-legacy-save")?, ipv6: save("ip6tables-legacy-save")? };
        let none = "*mangle\nCOMMIT\n*filter\nCOMMIT\n";
        self.load(&Filters { ipv4: none.into(), ipv6: none.into() })?;
        Ok(saved)
    }

    pub(crate) fn restore_filters(&self, saved: &Filters) -> Result<()> {
        self.load(saved)
    }

    fn dhcp_server(&self) -> Daemon<'_> {
        Daemon { node: self.0.name, name: "dhcp" }
    }

    /// Does supervisord's part for the DHCP server, with the command of the entry that the agent has written.
    fn supervise_dhcp(&self, verb: &str) -> Result<Answer> {
        let server = self.dhcp_server();
        if verb == "restart" {
            let entry = fs::read_to_string(self.file(&format!("etc/supervisor/conf.d/{DHCP_SERVICE}.conf")))?;
            let line = entry.lines().find_map(|line| line.strip_prefix("command = ")).context("no command")?;
            let line = line.replace("/var/support", &self.file("var/support").to_string_lossy());
            server.stop()?;
            server
                .start(Command::new("sh").args(["-c", &format!("exec {line}")]), || server.log().contains(" runs"))?;
        }
        let is_down = verb == "status" && !server.runs();
        Ok(if is_down { Answer::complains(format!("{DHCP_SERVICE} STOPPED\n")) } else { Answer::default() })
    }
}
