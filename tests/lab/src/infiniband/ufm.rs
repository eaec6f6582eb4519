//! A stand-in for UFM's REST interface, which writes the file of the lab's OpenSM.
//!
//! Sources: "PKey GUIDs Rest API" in NVIDIA's UFM REST guide (the guide), and the UFM clients of NICo and of
//! ib-kubernetes (the clients). A guess: a change is programmed before its call is answered.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use anyhow::{Context as _, Result};
use axum::{
    Router,
    extract::State,
    http::{HeaderMap, Method, StatusCode, Uri},
};
use serde_json::{Value, json};
use testbed::TlsFront;

use super::subnet::{DEFAULT_PARTITION, Files, KEYS};

pub(super) const TOKEN: &str = "lab-token";

pub(super) struct Fabric {
    files: Files,
    /// Whether each port is active.
    pub(super) ports: BTreeMap<u64, bool>,
    /// These ports name the switch port that faces them. The guide has the field `peer`, and names ports as `GUID_NUMBER`.
    /// That `peer` is such a name is a guess, which other clients of UFM make too.
    pub(super) peers: BTreeMap<u64, String>,
    pub(super) partitions: BTreeMap<String, BTreeSet<String>>,
    /// A partition without an entry has UFM's defaults.
    pub(super) limits: BTreeMap<String, Value>,
    /// A switch runs a subnet manager that stands by.
    pub(super) has_standby_in_switch: bool,
    /// What it answers to everything instead.
    pub(super) outage: Option<(StatusCode, &'static str)>,
}

#[derive(Clone)]
pub(super) struct Ufm(Arc<Mutex<Fabric>>);

impl Ufm {
    /// Serves on a thread of its own, with no partitions. Returns its URL and its certificate, too.
    pub(super) fn start(files: Files, guids: &[u64]) -> Result<(Self, String, String)> {
        let ports = guids.iter().map(|guid| (*guid, true)).collect();
        let ufm = Self(Arc::new(Mutex::new(Fabric {
            files,
            ports,
            peers: BTreeMap::new(),
            partitions: BTreeMap::new(),
            limits: BTreeMap::new(),
            has_standby_in_switch: false,
            outage: None,
        })));
        ufm.lock().program()?;
        let (router, (sender, started)) =
            (Router::new().fallback(answer).with_state(ufm.clone()), std::sync::mpsc::channel());
        std::thread::spawn(move || {
            tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
                let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
                let front = TlsFront::start(&format!("http://{}", listener.local_addr()?), false).await?;
                sender.send((front.url().to_owned(), front.certificate_pem()))?;
                anyhow::Ok(axum::serve(listener, router).await?)
            })
        });
        let (url, certificate) = started.recv().context("the stand-in for UFM does not start")?;
        Ok((ufm, url, certificate))
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Fabric> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn answer(
    State(ufm): State<Ufm>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: String,
) -> (StatusCode, String) {
    let mut fabric = ufm.lock();
    if let Some((status, text)) = fabric.outage {
        return (status, text.to_owned());
    }
    // The clients: a token is sent as it is, below /ufmRestV3.
    let is_known = headers.get("authorization").is_some_and(|value| *value == format!("Basic {TOKEN}"));
    let path = uri.to_string();
    match path.strip_prefix("/ufmRestV3").filter(|_| is_known).map(|path| fabric.serve(&method, path, &body)) {
        None => (StatusCode::UNAUTHORIZED, String::new()),
        Some(Ok(answer)) => (StatusCode::OK, answer.to_string()),
        Some(Err(error)) => (StatusCode::BAD_REQUEST, error.to_string()),
    }
}

impl Fabric {
    fn serve(&mut self, method: &Method, path: &str, body: &str) -> Result<Value> {
        let port = |(lid, (guid, is_active)): (usize, (&u64, &bool))| json!({ "guid": format!("{guid:016x}"), "lid": lid + 2, "peer": self.peers.get(guid), "logical_state": if *is_active { "Active" } else { "Down" } });
        let listed = |guids: &BTreeSet<String>| {
            Vec::from_iter(guids.iter().map(|guid| json!({ "guid": guid, "index0": true, "membership": "full" })))
        };
        Ok(match (method.as_str(), path) {
            // The clients: keys are texts.
            ("GET", "/app/smconf") => Value::from_iter(KEYS),
            // The clients. A guess: a port without a link is listed as `Down`.
            ("GET", "/resources/ports?sys_type=Computer") => self.ports.iter().enumerate().map(port).collect(),
            // The fields and their values are those that the UFM client of IBM's CAST documents. That `hasSM` means a
            // standby is a guess.
            ("GET", "/resources/systems") => {
                let switch_mode = if self.has_standby_in_switch { "hasSM" } else { "noSM" };
                json!([
                    { "guid": "0002c90300000001", "sm_mode": "activeSM", "server_operation_mode": "Stand_Alone" },
                    { "guid": "0002c90300000002", "sm_mode": switch_mode, "server_operation_mode": "Switch" },
                ])
            }
            // The guide: an object by key.
            ("GET", "/resources/pkeys?guids_data=true") => self
                .partitions
                .iter()
                .map(|(key, guids)| (key.clone(), json!({ "ip_over_ib": true, "guids": listed(guids) })))
                .collect(),
            // The clients.
            ("GET", "/resources/pkeys?qos_conf=true") => {
                self.partitions.keys().map(|key| (key.clone(), json!({ "qos_conf": self.limits_of(key) }))).collect()
            }
            // The guide: the first creates an empty partition, and the second changes one.
            ("POST", "/resources/pkeys/add") | ("PUT", "/resources/pkeys/qos_conf") => {
                let request: Value = serde_json::from_str(body)?;
                let key = request["pkey"].as_str().context("no pkey")?;
                let limits = json!({ "mtu_limit": request["mtu_limit"], "rate_limit": request["rate_limit"], "service_level": 0 });
                self.partitions.entry(key.to_owned()).or_default();
                self.limits.insert(key.to_owned(), limits);
                json!({})
            }
            // The clients: a key that UFM does not list gives 200 and `{}`.
            ("GET", "/resources/pkeys/0x7fff?guids_data=true&qos_conf=true") => json!({}),
            // The guide: it adds members and creates the partition, or removes them; the last takes the partition along.
            ("POST", "/resources/pkeys" | "/actions/remove_guids_from_pkey") => {
                let request: Value = serde_json::from_str(body)?;
                let guids: BTreeSet<String> = serde_json::from_value(request["guids"].clone())?;
                let members =
                    self.partitions.entry(request["pkey"].as_str().context("no pkey")?.to_owned()).or_default();
                if path.starts_with("/actions") {
                    members.retain(|guid| !guids.contains(guid));
                } else {
                    anyhow::ensure!(
                        request["membership"] == "full" && request["index0"] == true,
                        "not a full member at index 0"
                    );
                    members.extend(guids);
                }
                self.partitions.retain(|_, members| !members.is_empty());
                self.limits.retain(|key, _| self.partitions.contains_key(key));
                self.program().map(|()| json!({}))?
            }
            _ => anyhow::bail!("no source says what {method} {path} answers"),
        })
    }

    /// The defaults are those of the guide.
    fn limits_of(&self, key: &str) -> Value {
        self.limits
            .get(key)
            .cloned()
            .unwrap_or_else(|| json!({ "mtu_limit": 2, "rate_limit": 2.5, "service_level": 0 }))
    }

    /// Whether each partition has the limits that the agent gives by default.
    pub(super) fn has_agents_limits(&self) -> bool {
        let wanted = json!({ "mtu_limit": 4, "rate_limit": 200.0, "service_level": 0 });
        self.partitions.keys().all(|key| self.limits_of(key) == wanted)
    }

    pub(super) fn program(&self) -> Result<()> {
        let mut text = DEFAULT_PARTITION.to_owned();
        for (key, guid) in self.partitions.iter().flat_map(|(key, guids)| guids.iter().map(move |guid| (key, guid))) {
            writeln!(text, "p{key}={key}, indx0, ipoib : 0x{guid}=full ;")?;
        }
        self.files.load(Some(&text))
    }
}
