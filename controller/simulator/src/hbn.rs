//! NVUE, FRR and the DHCP server of one DPU, in memory: they answer the agent's commands. The caller gives the time,
//! and can inject faults.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    net::IpAddr,
    path::PathBuf,
    rc::Rc,
    time::Duration,
};

use anyhow::{Context as _, Result, bail};
use serde_json::{Value, json};

/// The route server with which a simulated DPU has a session.
pub const ROUTE_SERVER: &str = "10.180.61.5";

const NO_DIFF: &str = "config apply executed with no config diff\n";

/// Exit code and output of a command.
pub type Output = (u8, String);

/// What a simulation keeps of one NVUE configuration. The default is that of the factory.
pub trait NvueConfig: Default {
    /// Reads the file that NVUE was given.
    ///
    /// # Errors
    /// If it is invalid.
    fn read(text: String) -> Result<Self>;

    /// That file.
    fn text(&self) -> &str;

    /// Whether it starts BGP.
    fn has_bgp(&self) -> bool;

    /// Whether NVUE rejects it at every try.
    fn is_invalid(&self) -> bool {
        false
    }

    /// The line that NVUE quotes when it rejects the configuration.
    fn rejected_line(&self) -> &str {
        "vlan"
    }
}

/// A configuration that is accepted without a check.
impl NvueConfig for String {
    fn read(text: String) -> Result<Self> {
        Ok(text)
    }

    fn text(&self) -> &str {
        self
    }

    fn has_bgp(&self) -> bool {
        self.contains("autonomous-system")
    }
}

/// How much of its work a command does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CommandEffect {
    /// It succeeds.
    All,
    /// It fails and changes nothing.
    Refused,
    /// An apply breaks off. Other commands are refused.
    Half,
}

#[derive(Debug, Default)]
struct Revision<C> {
    id: u32,
    plane: Rc<C>,
}

impl<C> Clone for Revision<C> {
    fn clone(&self) -> Self {
        Self { id: self.id, plane: Rc::clone(&self.plane) }
    }
}

/// HBN on one DPU.
#[derive(Debug, Default)]
pub struct Hbn<C> {
    applied: Revision<C>,
    pending: Option<Revision<C>>,
    /// What comes back unless the applied revision is confirmed, and when.
    trial: Option<(Revision<C>, Duration)>,
    /// Of these, any part may run beside the applied revision.
    halves: Vec<Rc<C>>,
    /// The last revisions, with their states.
    states: BTreeMap<u32, &'static str>,
    last_id: u32,
    /// If not, it has only the commands that are known to work on HBN.
    lists_revisions: bool,
    /// The last texts, which need not be read again.
    known: Vec<Rc<C>>,
    dhcp_file: PathBuf,
    /// The addresses that the DHCP server gives out.
    pub leases: BTreeSet<IpAddr>,
    /// Until when no command reaches NVUE and FRR.
    pub away_until: Duration,
    /// It is away until the agent ends its pass, too: a start takes longer than one.
    pub misses_pass: bool,
    /// Until when each uplink is down.
    pub down_until: [Duration; 2],
    /// It has lost its configuration behind the back of a running agent, and was given none since.
    pub has_forgotten: bool,
    /// Rises whenever what runs may have changed.
    pub changes: u64,
}

impl<C: NvueConfig> Hbn<C> {
    /// HBN as it comes from the factory. Its DHCP server reads `dhcp_file`, and `nv` finds a relative path beside that.
    #[must_use]
    pub fn new(dhcp_file: PathBuf, lists_revisions: bool) -> Self {
        Self { dhcp_file, lists_revisions, ..Self::default() }
    }

    /// The configurations by which it forwards.
    pub fn planes(&self) -> impl Iterator<Item = &C> {
        [&self.applied.plane].into_iter().chain(&self.halves).map(|plane| &**plane)
    }

    /// The configuration that comes back unless the applied one is confirmed.
    pub fn fallback(&self) -> Option<&C> {
        self.trial.as_ref().map(|(back, _)| &*back.plane)
    }

    /// A trial ends when its time is up.
    pub fn follow_time(&mut self, now: Duration) {
        if self.trial.as_ref().is_some_and(|(_, end)| *end <= now) {
            self.roll_back();
        }
    }

    /// NVUE starts with what was confirmed last, or with nothing.
    pub fn restart(&mut self, forgets: bool) {
        self.roll_back();
        self.pending = None;
        let kept = if forgets { Revision::default() } else { self.applied.clone() };
        if forgets {
            self.states.clear();
        }
        self.activate(kept, "applied");
    }

    fn activate(&mut self, revision: Revision<C>, state: &'static str) -> Output {
        self.applied = revision;
        self.halves.clear();
        self.changes += 1;
        self.mark(self.applied.id, state);
        (0, format!("{state} [rev_id: {}]\n", self.applied.id))
    }

    fn mark(&mut self, id: u32, state: &'static str) {
        self.states.insert(id, state);
        if self.states.len() > 8 {
            self.states.pop_first();
        }
    }

    fn roll_back(&mut self) -> Option<Output> {
        let (id, (back, _)) = (self.applied.id, self.trial.take()?);
        self.mark(id, "confirm_fail");
        self.has_forgotten &= back.id == 0;
        self.activate(back, "applied");
        Some((0, format!("confirm_fail [rev_id: {id}]\n")))
    }

    /// Runs a command of the agent.
    ///
    /// # Errors
    /// If the model lacks the command, or a file that it names cannot be read.
    pub fn run(&mut self, command: &[&str], effect: CommandEffect, now: Duration) -> Result<Output> {
        self.follow_time(now);
        let nothing = || (1, "Unknown state: 'pending'\n".to_owned());
        let on_trial = self.trial.as_ref().map(|_| self.applied.id.to_string());
        Ok(match command {
            ["nv" | "vtysh" | "supervisorctl" | "cl-acltool", ..] if now < self.away_until || self.misses_pass => {
                (1, "Error: the container is not running\n".to_owned())
            }
            ["nv", "config", "revision", ..] | ["nv", "config", "diff", _, _] if !self.lists_revisions => {
                (1, "Error: Invalid command\n".to_owned())
            }
            ["nv", "config", "apply", how @ .., "-y"] => self.apply(how, effect, now)?,
            _ if effect != CommandEffect::All => (1, "Error: out of memory\n".to_owned()),
            ["nv", "config", "apply", id, _] if on_trial.as_deref() != Some(id) => nothing(),
            ["nv", "config", "apply", .., "--confirm-no"] => {
                self.roll_back().map_or_else(nothing, |_| Output::default())
            }
            ["nv", "config", "apply", _, "--confirm-yes"] => {
                (self.trial, self.has_forgotten) = (None, false);
                self.activate(self.applied.clone(), "applied");
                Output::default()
            }
            ["supervisorctl", "restart", "nl2doca"] | ["cl-acltool", "-i"] => Output::default(),
            ["nv", "config", "replace", file] => {
                (0, self.replace(fs::read_to_string(self.dhcp_file.with_file_name(file))?)?)
            }
            ["nv", "config", "detach"] => {
                self.pending.take().and_then(|pending| self.states.remove(&pending.id));
                Output::default()
            }
            ["nv", "config", "diff"] => {
                let other = self.pending.as_ref().filter(|pending| pending.plane.text() != self.applied.plane.text());
                (0, other.map(printed).unwrap_or_default())
            }
            ["nv", "config", "diff", _, "applied"] => (0, printed(&self.applied)),
            ["nv", "config", "diff", "empty", _] => (0, self.pending.as_ref().map(printed).unwrap_or_default()),
            ["nv", "config", "revision", "-o", "json"] => {
                let mut all: Value =
                    self.states.iter().map(|(id, it)| (id.to_string(), json!({"state": it}))).collect();
                all["applied"] = json!({"additional-data": {"parent-revision-id": self.applied.id.to_string()}});
                (0, all.to_string())
            }
            ["vtysh", "-c", "show bgp summary json"] => (0, self.sessions(now)),
            ["nv", "show", "system"] => Output::default(),
            ["nv", "show", "interface", "-o", "json"] => (0, "{}".to_owned()),
            ["ip", "-j", "link", "show"] => (0, "[]".to_owned()),
            ["dhcp", "check", _] => Output::default(),
            ["dhcp", "reload"] => self.start_dhcp().map(|()| Output::default())?,
            ["dhcp", "stop"] => {
                self.leases.clear();
                Output::default()
            }
            _ => bail!("the model of a DPU lacks the command {command:?}"),
        })
    }

    fn replace(&mut self, text: String) -> Result<String> {
        let plane = match self.known.iter().position(|plane| plane.text() == text) {
            Some(at) => self.known.remove(at),
            None => Rc::new(C::read(text)?),
        };
        self.known.insert(0, Rc::clone(&plane));
        self.known.truncate(16);
        if let Some(pending) = &mut self.pending {
            pending.plane = plane;
            return Ok(String::new());
        }
        self.last_id += 1;
        self.pending = Some(Revision { id: self.last_id, plane });
        self.mark(self.last_id, "pending");
        Ok(format!("created [rev_id: {}]\n", self.last_id))
    }

    fn apply(&mut self, how: &[&str], effect: CommandEffect, now: Duration) -> Result<Output> {
        let Some(pending) = self.pending.clone() else { return Ok((0, NO_DIFF.to_owned())) };
        if self.trial.is_some() {
            return Ok((1, "Error: Another configuration waits to be confirmed.\n".to_owned()));
        }
        // Even if only a part of the applied revision runs.
        if pending.plane.text() == self.applied.plane.text() {
            return Ok((0, NO_DIFF.to_owned()));
        }
        let id = pending.id;
        let effect = if pending.plane.is_invalid() { CommandEffect::Refused } else { effect };
        Ok(match (effect, how) {
            (CommandEffect::Refused, _) => {
                // NVUE quotes what it does not like.
                let quoted = pending.plane.rejected_line();
                self.mark(id, "invalid");
                (1, format!("Invalid config [rev_id: {id}]\n  {quoted} is not valid\n"))
            }
            (CommandEffect::Half, _) => {
                self.halves.push(pending.plane);
                self.changes += 1;
                self.mark(id, "apply_fail");
                (1, format!("Failed to apply [rev_id: {id}]\n"))
            }
            (CommandEffect::All, ["--confirm", time]) => {
                let time = Duration::from_secs(time.trim_end_matches('s').parse()?);
                (self.pending, self.trial) = (None, Some((self.applied.clone(), now + time)));
                self.activate(pending, "confirm");
                (0, "Applied configuration will be rolled back after 2 minutes unless confirmed.\n".to_owned())
            }
            (CommandEffect::All, _) => {
                (self.pending, self.has_forgotten) = (None, false);
                self.activate(pending, "applied")
            }
        })
    }

    /// The DHCP server reads its file, if there is one.
    ///
    /// # Errors
    /// If the file is invalid.
    pub fn start_dhcp(&mut self) -> Result<()> {
        self.leases.clear();
        self.changes += 1;
        let Ok(text) = fs::read_to_string(&self.dhcp_file) else { return Ok(()) };
        let file: Value = serde_json::from_str(&text)?;
        let networks = file["Dhcp4"]["subnet4"].as_array().into_iter().flatten();
        for pool in networks.filter_map(|network| network["pools"].as_array()).flatten() {
            for end in pool["pool"].as_str().context("a pool of DHCP has no addresses")?.split(" - ") {
                self.leases.insert(end.parse()?);
            }
        }
        Ok(())
    }

    fn sessions(&self, now: Duration) -> String {
        if !self.applied.plane.has_bgp() {
            return "{}\n".to_owned();
        }
        let [p0, p1] = self.down_until.map(|until| if now < until { "Active" } else { "Established" });
        let uplinks = format!(r#""p0_if":{{"state":"{p0}"}},"p1_if":{{"state":"{p1}"}}"#);
        let server = format!(r#""{ROUTE_SERVER}":{{"state":"Established"}}"#);
        format!(r#"{{"ipv4Unicast":{{"peers":{{{uplinks}}}}},"l2VpnEvpn":{{"peers":{{{server}}}}}}}"#)
    }
}

/// The agent only compares what NVUE prints, so a hash stands for the whole text.
fn printed<C: NvueConfig>(revision: &Revision<C>) -> String {
    let mut hasher = DefaultHasher::new();
    revision.plane.text().hash(&mut hasher);
    format!("- set:\n    system:\n      hash: h{}\n", hasher.finish())
}
