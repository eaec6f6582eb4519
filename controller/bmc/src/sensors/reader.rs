//! The requests of one pass: one at a time, bounded, and behind other work on the BMC.

use std::{
    collections::HashSet,
    fmt,
    time::{Duration, Instant},
};

use serde_json::Value;
use tokio::time::{sleep, timeout};

use super::reading::{Reading, digest};
use crate::{
    BmcError,
    in_process::InProcessCall,
    pattern::fits,
    transport::{Call, id_of},
    vendors::PathPattern,
    words::{ROOT, link},
};

/// A DGX without `$expand` takes about 800.
const MAX_REQUESTS: usize = 3_000;
const MAX_PAGES: usize = 50;
/// Reasons that are kept for resources that could not be read.
const MAX_UNREAD: usize = 10;
const BUSY_POLL: Duration = Duration::from_millis(500);

/// How long a pass may take, and when it has to wait.
pub struct Pace {
    limit: Duration,
    is_busy: Box<dyn Fn() -> bool + Send + Sync>,
}

impl Pace {
    /// No request is sent while `is_busy`, and what is not read within `limit` stays unread.
    pub fn new(limit: Duration, is_busy: impl Fn() -> bool + Send + Sync + 'static) -> Self {
        Self { limit, is_busy: Box::new(is_busy) }
    }
}

impl fmt::Debug for Pace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pace").field("limit", &self.limit).finish_non_exhaustive()
    }
}

pub(super) struct Reader<'a> {
    call: &'a Call<'a>,
    pace: &'a Pace,
    deadline: Instant,
    requests: usize,
    /// The query that makes a collection contain its members, while that works.
    pub(super) expand: Option<&'static str>,
    pub(super) unread: Vec<String>,
    /// So many resources could not be read, of which `unread` names only some.
    pub(super) failures: usize,
    /// The BMC has linked to these resources, and then has not found them.
    pub(super) dead_links: Vec<String>,
    /// Each of these resources is one of the failures.
    refused: Vec<String>,
    /// These are the digests of the paths that were read.
    read: Vec<u32>,
    /// The pass has run out of time or requests.
    is_cut_off: bool,
}

impl<'a> Reader<'a> {
    pub(super) fn new(call: &'a Call<'a>, pace: &'a Pace) -> Self {
        Self {
            call,
            pace,
            deadline: types::steady_now() + pace.limit,
            requests: 0,
            expand: None,
            unread: Vec::new(),
            failures: 0,
            dead_links: Vec::new(),
            refused: Vec::new(),
            read: Vec::new(),
            is_cut_off: false,
        }
    }

    /// Returns a reading that says what was and was not read, and has no parts yet.
    pub(super) fn into_reading(self) -> Reading {
        let has_only_refusals = !self.is_cut_off && self.failures == self.refused.len();
        Reading {
            refusals: if has_only_refusals { self.unread.clone() } else { Vec::new() },
            unread: self.unread,
            dead_links: self.dead_links,
            refused: self.refused,
            read: self.read,
            ..Reading::default()
        }
    }

    /// Reads the service root, and learns from it whether collections can be expanded.
    pub(super) async fn root(&mut self) -> Result<Value, BmcError> {
        self.wait().await;
        let root = self.call.root().await?;
        let offers = |name: &str| root["ProtocolFeaturesSupported"]["ExpandQuery"][name] == true;
        // An iLO offers levels, and refuses them.
        self.expand = offers("NoLinks").then(|| if offers("ExpandAll") { "$expand=.($levels=1)" } else { "$expand=." });
        Ok(root)
    }

    fn time_left(&self) -> Duration {
        let simulated = self.call.in_process.as_ref().map(InProcessCall::spent).unwrap_or_default();
        self.deadline.saturating_duration_since(types::steady_now() + simulated)
    }

    async fn wait(&self) {
        // In a simulation, nothing else goes on during a pass, so a wait would never end.
        if self.call.in_process.is_some() {
            return;
        }
        while (self.pace.is_busy)() && !self.time_left().is_zero() {
            sleep(BUSY_POLL).await;
        }
    }

    pub(super) fn note_unread(&mut self, why: String) {
        self.failures += 1;
        if self.unread.len() < MAX_UNREAD && !self.unread.contains(&why) {
            self.unread.push(why);
        }
    }

    pub(super) fn note_refused(&mut self, path: String, why: String) {
        self.refused.push(path);
        self.note_unread(why);
    }

    fn cut_off(&mut self) -> BmcError {
        self.is_cut_off = true;
        let seconds = self.pace.limit.as_secs();
        self.call.unexpected(format!("not all was read within {seconds} s and {MAX_REQUESTS} requests"))
    }

    /// The outer error ends the pass; the inner one is that of this resource.
    async fn request(&mut self, path: &str) -> Result<Result<Value, BmcError>, BmcError> {
        self.wait().await;
        self.requests += 1;
        let time_left = self.time_left();
        if self.requests > MAX_REQUESTS || time_left.is_zero() {
            return Ok(Err(self.cut_off()));
        }
        let read = timeout(time_left, self.call.get(path)).await;
        self.call.forget_resources();
        match read {
            Ok(Ok(resource)) if resource.body.is_object() => Ok(Ok(resource.body)),
            Ok(Ok(_)) => Ok(Err(self.call.unexpected(format!("{path} is no object")))),
            Ok(Err(error @ (BmcError::Refused { .. } | BmcError::Unexpected { .. } | BmcError::Late { .. }))) => {
                Ok(Err(error))
            }
            Ok(Err(error)) => Err(error),
            Err(_) => Ok(Err(self.cut_off())),
        }
    }

    /// A resource; null if the BMC does not have it, or it cannot be read.
    pub(super) async fn get(&mut self, path: &str) -> Result<Value, BmcError> {
        match self.request(path).await? {
            Ok(body) => {
                self.read.push(digest(path));
                return Ok(body);
            }
            Err(BmcError::Refused { status: 404, .. }) => self.dead_links.push(path.to_owned()),
            Err(error) => self.note_refused(path.to_owned(), error.to_string()),
        }
        Ok(Value::Null)
    }

    /// The resource that a property links to, with its path.
    pub(super) async fn follow(&mut self, property: &Value) -> Result<(String, Value), BmcError> {
        let Some(path) = self.path_of(property) else { return Ok(Default::default()) };
        let body = self.get(&path).await?;
        Ok((path, body))
    }

    pub(super) fn path_of(&self, property: &Value) -> Option<String> {
        Some(self.call.own_path(&link(property)?).ok()?.trim_end_matches('/').to_owned())
    }

    /// The members of the collection that a property links to, or of its own list of links.
    pub(super) async fn linked(&mut self, property: &Value) -> Result<Vec<(String, Value)>, BmcError> {
        match (property.as_array(), self.path_of(property)) {
            (Some(links), _) => self.resolve(links.clone()).await,
            (None, Some(path)) => self.members(&path).await,
            (None, None) => Ok(Vec::new()),
        }
    }

    /// The members of a collection, each once, with their paths.
    pub(super) async fn members(&mut self, collection: &str) -> Result<Vec<(String, Value)>, BmcError> {
        let listed = self.listed(collection, |_| false).await?;
        self.resolve(listed).await
    }

    /// The paths of a collection's members, as far as it can be read. A failure is not noted, and no member is read.
    pub(super) async fn glance_at(&mut self, collection: &str) -> Result<Vec<String>, BmcError> {
        let mut paths = Vec::new();
        let mut next = collection.to_owned();
        for _ in 0..MAX_PAGES {
            let Ok(page) = self.request(&next).await? else { break };
            paths.extend(page["Members"].as_array().into_iter().flatten().filter_map(|member| self.path_of(member)));
            let Some(link) = page["Members@odata.nextLink"].as_str() else { break };
            link.clone_into(&mut next);
        }
        Ok(paths)
    }

    /// The resources that a vendor table names. A collection stands for its members.
    pub(super) async fn matching(&mut self, pattern: &PathPattern) -> Result<Vec<(String, Value)>, BmcError> {
        let mut paths = vec![ROOT.trim_end_matches('/').to_owned()];
        for segment in pattern.as_str().split('/') {
            let mut below = Vec::new();
            for path in paths {
                if segment.contains('*') {
                    let listed = self.listed(&path, |_| false).await?;
                    let members = listed.iter().filter_map(|member| self.path_of(member));
                    below.extend(members.filter(|member| fits(segment, id_of(member))));
                } else {
                    below.push(format!("{path}/{segment}"));
                }
            }
            paths = below;
        }
        let mut resources = Vec::new();
        for path in paths {
            let body = self.get(&path).await?;
            if body["Members"].is_array() {
                resources.extend(self.members(&path).await?);
            } else if !body.is_null() {
                resources.push((path, body));
            }
        }
        Ok(resources)
    }

    /// What the pages of a collection list, until that `is_enough`.
    pub(super) async fn listed(
        &mut self,
        collection: &str,
        is_enough: fn(&[Value]) -> bool,
    ) -> Result<Vec<Value>, BmcError> {
        let (mut listed, mut page) = (Vec::new(), self.first_page(collection).await?);
        for _ in 0..MAX_PAGES {
            match page.get_mut("Members").map(Value::take) {
                Some(Value::Array(members)) if !members.is_empty() => listed.extend(members),
                Some(Value::Array(_) | Value::Null) | None => return Ok(listed),
                Some(_) => break,
            }
            match page["Members@odata.nextLink"].as_str().map(str::to_owned).filter(|_| !is_enough(&listed)) {
                Some(next) => page = self.get(&next).await?,
                None => return Ok(listed),
            }
        }
        self.note_unread(format!("{collection} is no list of at most {MAX_PAGES} pages"));
        Ok(listed)
    }

    async fn first_page(&mut self, collection: &str) -> Result<Value, BmcError> {
        let Some(query) = self.expand else { return self.get(collection).await };
        if let Ok(page) = self.request(&format!("{collection}?{query}")).await? {
            self.read.push(digest(collection));
            return Ok(page);
        }
        let page = self.get(collection).await?;
        self.expand = self.expand.filter(|_| page.is_null());
        Ok(page)
    }

    /// Reads those members that are only links.
    pub(super) async fn resolve(&mut self, listed: Vec<Value>) -> Result<Vec<(String, Value)>, BmcError> {
        let (mut members, mut seen) = (Vec::new(), HashSet::new());
        for member in listed {
            let Some(path) = self.path_of(&member).filter(|path| seen.insert(path.clone())) else { continue };
            let is_whole = member.as_object().is_some_and(|all| all.keys().any(|key| !key.starts_with('@')));
            if is_whole {
                self.read.push(digest(&path));
            }
            let body = if is_whole { member } else { self.get(&path).await? };
            members.extend((!body.is_null()).then_some((path, body)));
        }
        Ok(members)
    }
}
