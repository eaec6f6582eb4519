//! OpenSM: its file of partitions and a signal, and infiniband-diags to read ports' own tables.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use anyhow::Context as _;
use proto::fabric::{CableReading, PortReading, SeenManager, port_reading::Link};
use tokio::task::JoinSet;
use types::infiniband::{Guid, KeyPool, Opening, PKey};

use super::{
    hangup,
    limits::Limits,
    manager::{FabricFault, Manager, Managers, Survey, are_default_keys, number, with_tables, without_tables},
    partitions_file::{BUILT_IN, members_in, render},
    settings::OpenSmSettings,
    wanted::{Members, Wanted},
};
use crate::{
    MAX_FILE_BYTES,
    hbn::{ask, run},
    parse::{
        ParseFault,
        ib_diags::{Cable, cables, pkey_table, switch_port},
        ib_managers::{local_ports, manager_lids, master_guid, port_guid},
        opensm::option,
    },
    state::{write_private, write_public},
};

const COMMAND_LIMIT: Duration = Duration::from_secs(10);
const DISCOVERY_LIMIT: Duration = Duration::from_secs(60);
/// Ports that are read at a time.
const READERS: usize = 4;
/// No further port is begun after this long. Without a subnet manager each takes seconds, which would hold the pass up.
const READING_LIMIT: Duration = Duration::from_secs(3);

pub(super) struct OpenSm {
    settings: OpenSmSettings,
    limits: Option<Limits>,
    template: String,
    /// A copy of the last file, which outlasts a restart.
    copy: PathBuf,
    written: Option<String>,
    /// The text in `written` has these members.
    members: Members,
    /// The last configuration could not be rendered, or its copy not be stored.
    is_outdated: bool,
    /// OpenSM's file was last seen with the text in `written`.
    is_installed: bool,
    /// The ports of OpenSM's server, or why they are not known yet.
    own_ports: Result<Vec<Guid>, String>,
    /// OpenSM may not have read the file.
    owes_signal: bool,
    diags: Arc<Diags>,
    m_key: Option<u64>,
    cables: BTreeMap<Guid, Cable>,
}

/// The programs of infiniband-diags.
struct Diags {
    prefix: Vec<String>,
    /// Their configuration, with the M_Key: an argument would show it to every user.
    config: PathBuf,
}

impl Diags {
    async fn ask<T>(
        &self,
        program: &str,
        arguments: &[&str],
        limit: Duration,
        read: fn(&str) -> Result<T, ParseFault>,
    ) -> Result<T, String> {
        let own = [program.to_owned(), "-z".to_owned(), self.config.display().to_string()];
        ask(&[self.prefix.as_slice(), &own].concat(), arguments, limit, read).await
    }

    async fn read(&self, cable: Cable) -> Result<PortReading, String> {
        let [guid, lid, port] = [cable.guid.to_string(), cable.switch_lid.to_string(), cable.switch_port.to_string()];
        let facing = self.ask("smpquery", &["portinfo", &lid, &port], COMMAND_LIMIT, switch_port).await?;
        if !facing.is_active {
            return Ok(without_tables(cable.guid, Link::Inactive));
        }
        // By GUID, as its LID may be another port's by now.
        let host = self.ask("smpquery", &["-G", "pkeys", &guid], COMMAND_LIMIT, pkey_table).await?;
        let switch = self.ask("smpquery", &["pkeys", &lid, &port], COMMAND_LIMIT, pkey_table).await?;
        Ok(PortReading { is_unenforced: !facing.enforces, ..with_tables(cable.guid, cable.lid, &host, &switch) })
    }
}

fn reported(cable: &Cable) -> CableReading {
    CableReading { guid: cable.guid.number(), switch_guid: cable.switch_guid, switch_port: cable.switch_port.into() }
}

fn read_if_there(path: &Path) -> io::Result<Option<Vec<u8>>> {
    match types::read_file(path, MAX_FILE_BYTES) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        read => read.map(Some),
    }
}

fn of_file(what: &'static str, path: &Path) -> impl Fn(io::Error) -> FabricFault {
    let path = path.display().to_string();
    move |error| FabricFault(format!("the agent cannot {what} {path}: {error}"))
}

impl OpenSm {
    /// Tries the template, so that a mistake in it shows at the start.
    pub(super) fn open(settings: OpenSmSettings, limits: Option<Limits>, state_dir: &Path) -> anyhow::Result<Self> {
        let read = |path: &PathBuf| {
            types::read_document(path, MAX_FILE_BYTES).with_context(|| format!("cannot read {}", path.display()))
        };
        let template = settings.template.as_ref().map_or(Ok(BUILT_IN.to_owned()), read)?.replace("\r\n", "\n");
        let key = (1..0x7fff).filter_map(PKey::new).find(|key| settings.fixed.iter().all(|fixed| fixed.pkey != *key));
        if let Some((pool, (key, guid))) = key.and_then(|key| KeyPool::new(key, key)).zip(key.zip(Guid::new(1))) {
            render(&template, &settings, limits, pool, &[(key, guid)].into())?;
        }
        let copy = state_dir.join("partitions.conf");
        let config = state_dir.join("ibdiag.conf");
        let written = read_if_there(&copy).with_context(|| format!("cannot read {}", copy.display()))?;
        let written = written
            .and_then(|bytes| String::from_utf8(bytes).ok())
            .filter(|text| crate::parse::opensm::partitions(text).is_ok_and(|all| !all.is_empty()));
        let diags = Arc::new(Diags { prefix: settings.diags_prefix.clone(), config });
        let members = members_in(written.as_deref().unwrap_or_default());
        let own_ports =
            if settings.ports.is_empty() { Err("it has not run yet".to_owned()) } else { Ok(settings.ports.clone()) };
        Ok(Self {
            settings,
            limits,
            template,
            copy,
            written,
            members,
            is_outdated: false,
            is_installed: false,
            own_ports,
            owes_signal: false,
            diags,
            m_key: None,
            cables: BTreeMap::new(),
        })
    }

    /// The site's own file from before the agent is kept beside the new one.
    fn keep_original(&self) -> Result<(), FabricFault> {
        let file = &self.settings.partitions_file;
        let original = file.with_added_extension("original");
        match read_if_there(file).map_err(of_file("read", file))?.filter(|_| !original.exists()) {
            Some(bytes) => write_public(&original, &bytes).map_err(of_file("write", &original)),
            None => Ok(()),
        }
    }

    /// Makes the file the last written text, and signals if that is owed. Returns whether it has signalled.
    async fn install(&mut self) -> Result<bool, FabricFault> {
        let Some(text) = &self.written else { return Ok(false) };
        let file = &self.settings.partitions_file;
        if read_if_there(file).ok().flatten().is_none_or(|bytes| bytes != text.as_bytes()) {
            self.owes_signal = true;
            self.is_installed = false;
            write_public(file, text.as_bytes()).map_err(of_file("write", file))?;
        }
        self.is_installed = true;
        if !self.owes_signal {
            return Ok(false);
        }
        self.signal().await.map_err(|why| FabricFault(format!("the subnet manager cannot be signalled: {why}")))?;
        self.owes_signal = false;
        tracing::info!("the subnet manager reads its partitions again");
        Ok(true)
    }

    /// Has OpenSM read its partitions. One that is still starting reads them by itself.
    async fn signal(&self) -> Result<(), String> {
        let (name, command) = match &self.settings.reload {
            Some(command) => ("opensm.reload", command.clone()),
            None => match hangup::catchers("opensm") {
                ids if ids.is_empty() => return Err("`opensm` does not run, or is still starting".to_owned()),
                ids => ("kill", [vec!["kill".to_owned(), "-HUP".to_owned()], ids].concat()),
            },
        };
        match run(&command, &[], COMMAND_LIMIT).await {
            Ok(output) if output.success() => Ok(()),
            Ok(output) => Err(format!("`{name}` fails ({})", output.ending())),
            Err(fault) => Err(format!("`{name}` fails ({fault})")),
        }
    }

    /// Lists the subnet managers. The cables have to be current.
    async fn managers(&self, master: Guid) -> Managers {
        let mut managers = Managers::default();
        match self.diags.ask("saquery", &["-s"], COMMAND_LIMIT, manager_lids).await {
            Ok(lids) => {
                for lid in lids {
                    let guid = self.guid_of(lid).await;
                    let is_master = guid == Some(master);
                    managers.seen.push(SeenManager {
                        guid: guid.map_or(0, Guid::number),
                        lid: lid.into(),
                        is_master,
                        is_of_ufm: false,
                    });
                }
            }
            Err(why) => managers.fault = Some(format!("`saquery -s` fails ({})", without_process(&why))),
        }
        if managers.master().is_none() {
            managers.seen.push(SeenManager { guid: master.number(), lid: 0, is_master: true, is_of_ufm: false });
        }
        if let Err(why) = &self.own_ports {
            managers.fault = Some(format!("`ibstat -p` fails ({})", without_process(why)));
        }
        managers
    }

    async fn guid_of(&self, lid: u16) -> Option<Guid> {
        if let Some(cable) = self.cables.values().find(|cable| cable.lid == lid) {
            return Some(cable.guid);
        }
        // A subnet manager can also run in a switch.
        self.diags.ask("smpquery", &["nodeinfo", &lid.to_string()], COMMAND_LIMIT, port_guid).await.ok()
    }

    /// What OpenSM's settings leave open. They also have the M_Key, which reading needs.
    fn read_settings(&mut self) -> Result<BTreeSet<Opening>, FabricFault> {
        let file = &self.settings.config_file;
        let bytes = read_if_there(file).map_err(of_file("read", file))?.unwrap_or_default();
        let text = String::from_utf8_lossy(&bytes);
        let [m_key, sm_key, sa_key, level] =
            ["m_key", "sm_key", "sa_key", "m_key_protection_level"].map(|name| option(&text, name).and_then(number));
        if self.m_key != m_key.or(Some(0)) {
            let config = format!("m_key={:#x}\n", m_key.unwrap_or_default());
            write_private(&self.diags.config, config.as_bytes()).map_err(of_file("write", &self.diags.config))?;
            self.m_key = m_key.or(Some(0));
        }
        let is_unenforced = option(&text, "no_partition_enforcement") == Some("TRUE")
            || option(&text, "part_enforce").is_some_and(|how| how != "both");
        let is_weak = are_default_keys([m_key, sm_key, sa_key]) || level.is_none_or(|level| level < 2);
        let found = [(Opening::ManagementKeys, is_weak), (Opening::Enforcement, is_unenforced)];
        Ok(found.into_iter().filter_map(|(opening, is_so)| is_so.then_some(opening)).collect())
    }
}

impl Manager for OpenSm {
    async fn own_ports(&mut self) -> Vec<Guid> {
        if self.own_ports.is_err() {
            self.own_ports = self.diags.ask("ibstat", &["-p"], COMMAND_LIMIT, local_ports).await;
        }
        self.own_ports.clone().unwrap_or_default()
    }

    fn configured(&self) -> Option<&Members> {
        if self.is_installed && !self.is_outdated { Some(&self.members) } else { None }
    }

    fn has_default_servers(&self) -> bool {
        !self.settings.default_full.is_empty()
    }

    async fn apply(&mut self, wanted: &Wanted, insist: bool) -> Result<(), FabricFault> {
        self.is_outdated = true;
        let text = render(&self.template, &self.settings, self.limits, wanted.pool, &wanted.members(&self.members));
        let text = text.map_err(|fault| FabricFault(fault.to_string()))?;
        if self.written.as_ref() != Some(&text) {
            if self.written.is_none() {
                self.keep_original()?;
            }
            write_private(&self.copy, text.as_bytes()).map_err(of_file("write", &self.copy))?;
            self.members = members_in(&text);
            self.written = Some(text);
        }
        self.is_outdated = false;
        self.owes_signal |= insist;
        self.install().await.map(drop)
    }

    async fn restore(&mut self) -> Result<bool, FabricFault> {
        self.install().await
    }

    async fn survey(&mut self) -> Result<Survey, FabricFault> {
        let openings = self.read_settings()?;
        let master = match self.diags.ask("sminfo", &[], COMMAND_LIMIT, master_guid).await {
            Ok(Some(master)) => master,
            Ok(None) => return Err(FabricFault("the subnet manager is not the master yet".to_owned())),
            Err(why) => {
                return Err(FabricFault(format!("the subnet manager does not answer ({})", without_process(&why))));
            }
        };
        let found = self.diags.ask("ibnetdiscover", &["-p"], DISCOVERY_LIMIT, cables).await;
        let found = found.map_err(|why| FabricFault(format!("`ibnetdiscover` fails ({})", without_process(&why))))?;
        self.cables = found.into_iter().map(|cable| (cable.guid, cable)).collect();
        Ok(Survey {
            ports: self.cables.values().map(|cable| (cable.guid, cable.lid)).collect(),
            cables: self.cables.values().map(reported).collect(),
            openings,
            has_tables: false,
            managers: self.managers(master).await,
        })
    }

    async fn read(&mut self, ports: &[Guid]) -> Result<Vec<PortReading>, FabricFault> {
        let mut readers = JoinSet::new();
        let mut readings = Vec::new();
        let began = types::steady_now();
        for cable in ports.iter().filter_map(|guid| self.cables.get(guid).copied()) {
            if readers.len() == READERS {
                readings.extend(readers.join_next().await.and_then(Result::ok));
            }
            if types::steady_now().saturating_duration_since(began) > READING_LIMIT {
                break;
            }
            let diags = Arc::clone(&self.diags);
            let unread = move |why: String| PortReading {
                fault: without_process(&why),
                ..without_tables(cable.guid, Link::Unknown)
            };
            let reading = async move { diags.read(cable).await.unwrap_or_else(unread) };
            // Another task would be outside the simulated surroundings.
            #[cfg(feature = "simulated")]
            if crate::simulated::is_on() {
                readings.push(reading.await);
                continue;
            }
            readers.spawn(reading);
        }
        readings.extend(readers.join_all().await);
        Ok(readings)
    }
}

/// A message of infiniband-diags without its `[PID]`, so that the same fault has the same text.
fn without_process(message: &str) -> String {
    Vec::from_iter(message.split(' ').filter(|word| !(word.starts_with('[') && word.ends_with(']')))).join(" ")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[tokio::test]
    async fn a_sites_own_reload_is_repeated_until_it_succeeds() {
        let directory = tempfile::tempdir().unwrap();
        let [partitions_file, marker] = ["opensm-partitions", "marker"].map(|name| directory.path().join(name));
        fs::write(directory.path().join("partitions.conf"), "Default=0x7fff : ALL=limited, SELF=full ;\n").unwrap();
        let reload = Some(vec!["rm".to_owned(), marker.display().to_string()]);
        let settings = OpenSmSettings { partitions_file, reload, ..Default::default() };
        let mut manager = OpenSm::open(settings, None, directory.path()).unwrap();
        let fault = manager.restore().await.unwrap_err().to_string();
        assert!(fault.contains("cannot be signalled: `opensm.reload` fails"), "{fault}");

        fs::write(&marker, "").unwrap();
        assert_eq!((manager.restore().await, marker.exists()), (Ok(true), false));
        assert_eq!(manager.restore().await, Ok(false));
    }
}
