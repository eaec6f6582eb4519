//! `sitectl rules apply`, `rollback` and `list`.

use std::{cmp::Reverse, collections::HashSet};

use app::rule_packs::NO_LONGER_PROVED;
use proto::site::{
    ApplyRulesRequest, ApplyRulesResponse, ListRulePacksRequest, ListRulePacksResponse, RollbackRulesRequest, RuleFile,
};

use super::{canary, pack::Pack, replay, stored};
use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, Listing, clock, table},
    terminal,
};

#[derive(clap::Args)]
pub(crate) struct Apply {
    #[command(flatten)]
    pack: Pack,
    /// Refuses unless this pack is active [default for a directory of `sitectl rules pull`: the one that was pulled]
    #[arg(long, value_name = "HASH")]
    onto: Option<String>,
    #[command(flatten)]
    how: How,
    /// Refuses it if it leaves undecided what the active rules prove
    #[arg(long)]
    strict: bool,
    #[command(flatten)]
    canary: canary::CanaryArgs,
}

#[derive(clap::Args)]
pub(crate) struct Rollback {
    /// Content hash of the pack, as `sitectl rules list` shows it
    hash: String,
    #[command(flatten)]
    how: How,
}

#[derive(clap::Args)]
struct How {
    /// Activates it even if decisions change
    #[arg(long)]
    yes: bool,
    /// Activates it regardless of how many decisions change; asks for its hash, or needs --yes
    #[arg(long, conflicts_with = "dry_run")]
    force: bool,
    /// Only shows what would happen
    #[arg(long, conflicts_with = "yes")]
    dry_run: bool,
}

impl Apply {
    pub(super) async fn run(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let dir = self.pack.own_dir()?;
        self.pack.warn_of_unread_files();
        let files = app::read_pack_dir(dir).map_err(|error| Failure::Usage(error.to_string()))?;
        let tests = app::tests_digest(&files);
        let files: Vec<RuleFile> =
            files.into_iter().map(|file| RuleFile { path: file.path, text: file.text }).collect();
        let force = self.how.force;
        // Errors are formatted here, with colours if possible. The pack is still submitted, so that the site knows that
        // its rules are stale.
        let rules = match self.pack.load() {
            Ok(rules) => rules,
            Err(faults) => {
                let failure = controller.failure();
                let request = ApplyRulesRequest { files, dry_run: self.how.dry_run, force, onto: String::new() };
                controller.site.apply_rules(request).await.map_err(failure)?;
                return Err(faults);
            }
        };
        let onto = stored::base(&mut controller, dir, rules.hash(), &files, self.onto).await?;
        self.how
            .run(format, async |dry_run| {
                let failure = controller.failure();
                let request = ApplyRulesRequest { files: files.clone(), dry_run, force, onto: onto.clone() };
                let answer = match self.canary.request(&request) {
                    Some(request) => controller.site.start_canary(request).await,
                    None => controller.site.apply_rules(request).await,
                };
                let answer = answer.map_err(failure)?.into_inner();
                if self.strict && dry_run && has_lost_proofs(&answer) {
                    let text = format.answer(&answer, told)?;
                    return Err(not_activated(&format!("{text}\n--strict refuses what is no longer proved")));
                }
                if answer.applied {
                    let revision = format!("{}+{tests}", answer.hash);
                    stored::note_accepted(dir, &onto, &revision, !answer.canary_hosts.is_empty())?;
                }
                Ok(answer)
            })
            .await
    }
}

impl Rollback {
    pub(super) async fn run(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let failure = controller.failure();
        let packs = controller.site.list_rule_packs(ListRulePacksRequest {}).await.map_err(failure)?.into_inner().packs;
        let mut found: Vec<&str> =
            packs.iter().map(|pack| pack.hash.as_str()).filter(|hash| hash.starts_with(&self.hash)).collect();
        found.sort_unstable();
        found.dedup();
        let describe = |hash: &&str| ((*hash).to_owned(), String::new());
        let hash = match fleet::AmbiguousName::check(&self.hash, "pack", found, describe) {
            Ok(Some(only)) => only.to_owned(),
            Ok(None) => return Err(Failure::NotFound(format!("no pack of the site has the hash {}", self.hash))),
            Err(several) => return Err(Failure::Usage(several.to_string())),
        };
        let force = self.how.force;
        self.how
            .run(format, async |dry_run| {
                let failure = controller.failure();
                let request = RollbackRulesRequest { hash: hash.clone(), dry_run, force };
                Ok(controller.site.rollback_rules(request).await.map_err(failure)?.into_inner())
            })
            .await
    }
}

impl How {
    /// Does a dry run first, then activates the pack if no decision changes or the operator has agreed.
    async fn run(
        &self,
        format: Format,
        mut call: impl AsyncFnMut(bool) -> Result<ApplyRulesResponse, Failure>,
    ) -> Result<String, Failure> {
        let tried = call(true).await?;
        let text = format.answer(&tried, told)?;
        if self.dry_run {
            return if tried.refusal.is_empty() { Ok(text) } else { Err(not_activated(&text)) };
        }
        if tried.refusal.is_empty() && self.force && !self.yes {
            let warning = format!("{}\n--force activates these rules whatever they change", told(&tried));
            terminal::confirm(&warning, &format!("{:.12}", tried.hash))?;
        } else if tried.refusal.is_empty() && !tried.changes.is_empty() && !self.yes {
            let force = if tried.objection.is_empty() { "" } else { " --force" };
            return Err(not_activated(&format!("{text}\nagree with --yes{force}")));
        } else if tried.refusal.is_empty() && has_lost_proofs(&tried) && !self.yes && terminal::is_interactive() {
            let warning = format!("{}\nThese rules may do what the active ones are proved never to do", told(&tried));
            terminal::confirm(&warning, &format!("{:.12}", tried.hash))?;
        }
        // A refused pack is submitted anyway, so that the site knows that its rules are stale.
        let done = call(false).await?;
        let text = format.answer(&done, told)?;
        if done.applied { Ok(text) } else { Err(not_activated(&text)) }
    }
}

fn has_lost_proofs(answer: &ApplyRulesResponse) -> bool {
    answer.warnings.iter().any(|warning| warning.contains(NO_LONGER_PROVED))
}

fn not_activated(why: &str) -> Failure {
    Failure::Refused(format!("the rules are not activated\n\n{why}"))
}

fn told(answer: &ApplyRulesResponse) -> String {
    let mut parts = Vec::new();
    parts.extend(answer.faults.iter().cloned());
    if !answer.stranded.is_empty() {
        let rows = answer.stranded.iter().map(|host| [host.name.clone(), host.state.clone()]);
        parts.push(table(["STRANDED HOST", "STATE"], rows.collect(), ""));
    }
    if !answer.changes.is_empty() {
        // Those of tenants come last, where a long list ends on the screen.
        let (of_tenants, others): (Vec<_>, Vec<_>) = answer.changes.iter().partition(|change| change.has_tenant);
        let rows = others.into_iter().chain(of_tenants).map(replay::cells).collect();
        parts.push(table(["HOST", "TENANT", "STATE", "WHAT", "BEFORE", "AFTER", "BECAUSE OF"], rows, ""));
    }
    if !answer.consequences.is_empty() {
        parts.push(super::differences::for_any_host(&answer.consequences));
    }
    parts.extend(replay::reworded(&answer.reworded));
    if !answer.warnings.is_empty() {
        parts.push(answer.warnings.iter().map(|warning| format!("warning: {warning}")).collect::<Vec<_>>().join("\n"));
    }
    let changed: HashSet<&String> = answer.changes.iter().map(|change| &change.host).collect();
    let (changes, hosts) = (changed.len(), answer.hosts_evaluated);
    let is_canary = !answer.canary_hosts.is_empty();
    let verb = if answer.applied && !is_canary { "are" } else { "would be" };
    let mut sum = match answer.hash.is_empty() {
        true => "no host was evaluated".to_owned(),
        false => format!("{changes} of {hosts} hosts {verb} decided differently"),
    };
    if is_canary && !answer.hash.is_empty() {
        let tried = answer.canary_hosts.iter().filter(|host| changed.contains(host)).count();
        sum += &format!(", {tried} of the canary's {}", answer.canary_hosts.len());
    }
    if let tenants @ 1.. = answer.tenant_hosts_evaluated {
        sum += &format!("\n{} of {tenants} tenants' hosts {verb} decided differently", answer.tenant_hosts_changed);
    }
    parts.push(match (answer.applied, answer.refusal.as_str()) {
        (true, _) if is_canary => format!("{sum}\ncanary: {}\nfollow it with `sitectl rules canary`", answer.hash),
        (true, _) => format!("{sum}\nactive: {}", answer.hash),
        (false, "") if answer.objection.is_empty() => sum,
        (false, "") => format!("{sum}\nneeds --force: {}", answer.objection),
        (false, refusal) => format!("{sum}\nrefused: {refusal}"),
    });
    parts.join("\n\n")
}

#[derive(serde::Serialize)]
struct History {
    #[serde(flatten)]
    answer: ListRulePacksResponse,
    /// Says which corrections of the shipped rules the active pack lacks.
    missing_corrections: Option<String>,
}

pub(super) async fn history(mut controller: Controller, format: Format) -> Result<String, Failure> {
    let failure = controller.failure();
    let answer = controller.site.list_rule_packs(ListRulePacksRequest {}).await.map_err(failure)?.into_inner();
    let active = stored::fetch(&mut controller, "").await?;
    let history = History { answer, missing_corrections: app::missing_corrections(&stored::pack_files(&active.files)) };
    let History { answer, missing_corrections } = &history;
    let rows = answer.packs.iter().map(|pack| {
        let now = if pack.in_force { "active" } else { "" };
        [pack.loaded_at.clone(), now.to_owned(), pack.author.clone(), pack.message.clone(), pack.hash.clone()]
    });
    let mut rows: Vec<_> = rows.chain(answer.canaries.iter().flat_map(canary::history)).collect();
    rows.sort_by_key(|[at, ..]| Reverse(at.parse::<prost_types::Timestamp>().ok().map(types::Timestamp::from)));
    rows.iter_mut().for_each(|[at, ..]| *at = clock(at));
    let hashes = rows.iter().map(|[.., hash]| hash.clone()).collect();
    let status = if format == Format::Csv { "STATUS" } else { "" };
    let mut listing = Listing::new(["SINCE", status, "WHO", "REASON", "HASH"], rows, "no rules were ever active");
    if let Some(missing) = missing_corrections {
        listing.note(&format!("\nactive: {missing}"));
    }
    if let Some(pack) = answer.packs.iter().find(|pack| !pack.last_refusal.is_empty()) {
        listing.note(&format!("\nstale: the last rules that were offered were refused: {}", pack.last_refusal));
    }
    format.list(&history, listing.named(hashes))
}
