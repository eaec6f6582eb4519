//! Adds, labels and restores hosts.

use std::collections::HashMap;

use fleet::{FindingId, Host, HostRecord, Labels, NewHost, network::Claim};
use proto::site;
use store::{Added, DeletedHost, ExpectedHost, Store};
use types::Timestamp;

use crate::{
    bmc_identity::{GivenPasswords, move_warnings, withhold_passwords},
    inventory::{
        AddedHosts, Correction, ExpectedEntries, add_hosts_in, complete_known, corrections, description_of,
        expect_hosts_in, plan_expected, plan_hosts, state_hint, undone_by,
    },
    network::claims_of_expected_hosts,
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::{OpError, invalid},
    },
    site_file::{SiteFile, check_entries, check_new_addresses_beside},
};

/// Limit for hosts in one request.
const MAX_HOSTS: usize = 10_000;

/// A warning of the host's BMCs that have an address, but no password.
fn missing_logins(host: &NewHost) -> Option<String> {
    let bmcs = std::iter::once((&host.name, &host.bmc)).chain(host.dpus.iter().map(|dpu| (&dpu.name, &dpu.bmc)));
    let lacking = bmcs.filter(|(_, bmc)| !bmc.url.is_empty() && bmc.password.is_empty());
    let names = Vec::from_iter(lacking.map(|(name, _)| name.as_str())).join(", ");
    (!names.is_empty()).then(|| format!("the site has no password for the BMC of {names}: add the host again with one"))
}

/// Returns the warnings about the logins of BMCs, each with its host's name.
async fn login_warnings(
    hosts: &[NewHost],
    given: &GivenPasswords<'_>,
    store: &Store,
) -> Result<Vec<(String, String)>, OpError> {
    let site = store.cached().await?;
    let mut tx = store.read().await?;
    let mut all = Vec::new();
    for host in hosts {
        // A host that has left management is meant to have no logins.
        if site.host(&host.id).is_some_and(|record| record.finding(&host.id, FindingId::LOGINS_DELETED).is_some()) {
            continue;
        }
        let mut warnings = move_warnings(&mut tx, &site, host, given).await?;
        warnings.extend(missing_logins(host));
        if !warnings.is_empty() {
            all.push((host.name.clone(), warnings.join("; ")));
        }
    }
    Ok(all)
}

/// Refuses hosts that were deleted and not restored.
fn refuse_deleted(deleted: &[DeletedHost], hosts: &[NewHost]) -> Result<(), OpError> {
    match deleted.iter().find(|deleted| hosts.iter().any(|host| host.id == deleted.id)) {
        Some(DeletedHost { id, name, at }) => Err(OpError::FailedPrecondition(format!(
            "host {name} ({id}) was deleted at {at}: `sitectl host restore {name}` lets it come back"
        ))),
        None => Ok(()),
    }
}

impl Operations {
    /// Adds hosts, or updates known ones. Unknown ones without a machine id become expected hosts.
    pub async fn add_hosts(&self, caller: &Caller, specs: &[site::HostSpec]) -> Result<AddedHosts, OpError> {
        caller.require(Permission::Operate)?;
        let (hosts, expected) = self.check_descriptions(specs).await?;
        let added = self.add_checked(caller, &hosts, &expected, &GivenPasswords::of(specs)).await?;
        self.ask_for_walls(specs);
        Ok(added)
    }

    /// [`Self::add_hosts`], with a warning for each correction that the site file will undo, and for BMCs without a login.
    pub async fn add_hosts_with_warnings(
        &self,
        caller: &Caller,
        specs: &[site::HostSpec],
    ) -> Result<site::AddHostsResponse, OpError> {
        caller.require(Permission::Operate)?;
        let (hosts, expected) = self.check_descriptions(specs).await?;
        let corrected = corrections(&self.store, &hosts, &expected).await?;
        let of_logins = login_warnings(&hosts, &GivenPasswords::of(specs), &self.store).await?;
        let of_walls = self.open_bmc_warnings(specs).await?;
        let AddedHosts { added, changed, unchanged } =
            self.add_checked(caller, &hosts, &expected, &GivenPasswords::of(specs)).await?;
        self.ask_for_walls(specs);
        let undone = self.undone_by_site_file(&corrected).await;
        let named = |Correction { name, .. }: &Correction| Some(format!("{name}: {}", undone.get(name)?));
        let of_logins = of_logins.into_iter().map(|(name, warning)| format!("{name}: {warning}"));
        let warnings = corrected.iter().filter_map(named).chain(of_logins).chain(of_walls).collect();
        Ok(site::AddHostsResponse { added, changed, unchanged, warnings })
    }

    /// A host's description, without the logins of its BMCs.
    pub async fn host_entry(&self, caller: &Caller, host: &str) -> Result<site::HostSpec, OpError> {
        caller.require(Permission::Read)?;
        let mut entry = description_of(&self.host_record(host).await?);
        for bmc in entry.bmc.iter_mut().chain(entry.dpus.iter_mut().filter_map(|dpu| dpu.bmc.as_mut())) {
            (bmc.username, bmc.password) = Default::default();
        }
        Ok(entry)
    }

    /// Warnings by host. The file is read again, because the operator may have corrected it first.
    async fn undone_by_site_file(&self, corrected: &[Correction]) -> HashMap<String, String> {
        if corrected.is_empty() {
            return HashMap::new();
        }
        let Some(path) = self.settings.site_file.clone() else {
            return HashMap::new();
        };
        if let Ok(Ok(file)) = tokio::task::spawn_blocking(move || SiteFile::read(path)).await {
            return undone_by(&file.hosts, corrected);
        }
        let warning =
            "the site file may undo this at the next start, and has errors: run `site-controller check-config`";
        corrected.iter().map(|correction| (correction.name.clone(), warning.to_owned())).collect()
    }

    async fn add_checked(
        &self,
        caller: &Caller,
        hosts: &[NewHost],
        expected: &[site::HostSpec],
        given: &GivenPasswords<'_>,
    ) -> Result<AddedHosts, OpError> {
        // Nothing is written if these are refused.
        plan_expected(&self.store, expected).await?;
        let rules_of = |record: &HostRecord| self.queries.rules().of(record);
        let changes = self.changes(caller)?;
        let network = self.rollouts.network();
        let network = network.as_deref();
        let (mut tx, site) = changes.begin_alone().await?;
        // A host can have been deleted since its description was checked.
        if hosts.iter().any(|host| site.host(&host.id).is_none()) {
            refuse_deleted(&tx.deleted_hosts().await?, hosts)?;
        }
        let active = self.queries.rules().current();
        withhold_passwords(&mut tx, &site, hosts, given).await?;
        let mut counts =
            add_hosts_in(changes, (tx, site), Some(&rules_of), active.purposes(), network, hosts, Timestamp::now())
                .await?;
        if !expected.is_empty() {
            expect_hosts_in(changes, expected).await?.into_iter().for_each(|one| counts.count(one));
        }
        Ok(counts)
    }

    /// What [`Self::add_hosts`] would do: first with the hosts, then with the expected ones.
    pub async fn plan_hosts(&self, caller: &Caller, specs: &[site::HostSpec]) -> Result<Vec<site::HostPlan>, OpError> {
        caller.require(Permission::Operate)?;
        let (hosts, expected) = self.check_descriptions(specs).await?;
        let rules_of = |record: &HostRecord| self.queries.rules().of(record);
        let of_hosts = plan_hosts(&rules_of, &self.store, &hosts).await?;
        let of_walls = self.open_bmc_warnings(specs).await?;
        let of_expected = plan_expected(&self.store, &expected).await?;
        let corrected = corrections(&self.store, &hosts, &expected).await?;
        let undone = self.undone_by_site_file(&corrected).await;
        let fields: HashMap<String, _> = corrected.into_iter().map(|one| (one.name, one.changes)).collect();
        let of_logins = HashMap::from_iter(login_warnings(&hosts, &GivenPasswords::of(specs), &self.store).await?);
        let line = |name: String, serial, change, expected| {
            let change = match change {
                Added::New => "add",
                Added::Changed => "change",
                Added::Unchanged => "none",
            };
            let changes = fields.get(&name).cloned().unwrap_or_default();
            let warnings = [&undone, &of_logins].iter().filter_map(|warnings| warnings.get(&name).cloned()).collect();
            site::HostPlan { name, serial, change: change.to_owned(), expected, changes, warnings }
        };
        let hosts =
            hosts.into_iter().zip(of_hosts).map(|(host, change)| line(host.name, host.bmc.serial, change, false));
        let expected =
            expected.into_iter().zip(of_expected).map(|(spec, change)| line(spec.name, spec.serial, change, true));
        let mut plans: Vec<site::HostPlan> = hosts.chain(expected).collect();
        let first_open =
            specs.iter().find(|spec| !of_walls.is_empty() && self.has_open_bmc(std::slice::from_ref(spec)));
        if let Some(spec) = first_open
            && let Some(plan) = plans.iter_mut().find(|plan| plan.name.eq_ignore_ascii_case(&spec.name))
        {
            plan.warnings.extend(of_walls);
        }
        Ok(plans)
    }

    /// The hosts and the expected hosts of descriptions that the site can take.
    async fn check_descriptions(
        &self,
        specs: &[site::HostSpec],
    ) -> Result<(Vec<NewHost>, Vec<site::HostSpec>), OpError> {
        if specs.len() > MAX_HOSTS {
            return Err(OpError::InvalidArgument(format!("hosts: more than {MAX_HOSTS} at once")));
        }
        let rules = self.queries.rules().current();
        let known = self.store.cached().await?;
        let specs = complete_known(specs, &known);
        let hosts = check_entries(&specs, rules.initial()).map_err(|errors| invalid_entries(&errors))?;
        let mut claims = self.rollouts.claims_of_settings();
        let network = self.rollouts.network();
        let check = |claims: &[Claim]| check_new_addresses_beside(&hosts, network.as_deref(), &known, claims);
        // Expected hosts can only excuse an address, so they are not read for each host that discovery finds.
        if check(&claims).is_err() {
            claims.extend(claims_of_expected_hosts(&mut self.store.read().await?).await?);
            check(&claims).map_err(|errors| invalid_entries(&errors))?;
        }
        if let Some(host) = hosts.iter().find(|host| !rules.has_state(&host.state)) {
            let hint = state_hint(&rules, host.state.as_str());
            let error = format!("host `{}`: the rules have no state `{}` to start in{hint}", host.name, host.state);
            return Err(OpError::InvalidArgument(error));
        }
        refuse_deleted(&self.store.read().await?.deleted_hosts().await?, &hosts)?;
        let (hosts, expected) =
            ExpectedEntries::of(&specs, &hosts).split(hosts, &known).map_err(with_way_to_correct)?;
        let mut tx = self.store.read().await?;
        for host in hosts.iter().filter(|host| host.has_logins()) {
            if tx.logins_are_deleted(&host.id).await? {
                return Err(OpError::FailedPrecondition(format!(
                    "host {} has left management, and its BMCs get no credentials again: leave them out, or start \
                     again with `sitectl host delete {0}` and `sitectl host restore {0}`",
                    host.name
                )));
            }
        }
        Ok((hosts, expected))
    }

    /// The hosts that are listed, but not found yet.
    pub async fn expected_hosts(&self, caller: &Caller) -> Result<Vec<site::ExpectedHost>, OpError> {
        caller.require(Permission::Read)?;
        Ok(self.store.read().await?.expected_hosts().await?.into_iter().map(without_credentials).collect())
    }

    /// Removes an expected host, given its name or serial number.
    pub async fn remove_expected_host(&self, caller: &Caller, name: &str) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin_even_if_paused(caller).await?;
        let all = tx.expected_hosts().await?;
        let host = crate::ops::names::expected_host(&all, name)?;
        tx.remove_expected_host(host).await?;
        tx.describe(format!("removed the expected host {}", host.spec.name));
        tx.commit().await
    }

    /// Allows a deleted host to be added again.
    pub async fn restore_host(&self, caller: &Caller, id_or_name: &str) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin_even_if_paused(caller).await?;
        crate::ops::names::deleted_host(tx.deleted_hosts().await?, id_or_name)?;
        let host = tx.restore_host(id_or_name).await?;
        tx.describe(format!("allowed host {id_or_name} again"));
        tx.commit().await?;
        tracing::info!(host = %host.name, id = %host.id, "a deleted host may be added again");
        Ok(())
    }

    /// Sets and removes operators' labels of a host, and returns the host with them.
    pub async fn label_host(&self, caller: &Caller, request: &site::LabelHostRequest) -> Result<Host, OpError> {
        caller.require(Permission::Operate)?;
        if request.set.is_empty() && request.remove.is_empty() {
            return Err(invalid("set", "name a label to set or to remove"));
        }
        let set = Labels::new(request.set.iter().map(|(key, value)| (key.as_str(), value.as_str())));
        let set = set.map_err(|error| invalid("set", error))?;
        let mut tx = self.begin_even_if_paused(caller).await?;
        let mut host = crate::ops::names::stored_host(&mut tx, &request.host).await?;
        for key in &request.remove {
            Labels::check_word(key).map_err(|error| invalid("remove", error))?;
            match (host.operator_labels.get(key), host.labels.get(key)) {
                (Some(_), _) => {}
                (None, None) => return Err(OpError::NotFound(format!("{} has no label `{key}`", host.name))),
                (None, Some(_)) => {
                    return Err(OpError::FailedPrecondition(format!(
                        "label `{key}` of {0} came with the host: run `sitectl host update {0} --remove-label {key}`",
                        host.name
                    )));
                }
            }
        }
        let former = host_labels(&host);
        let stored_labels = host.operator_labels.clone();
        let kept = host.operator_labels.pairs().filter(|(key, _)| !request.remove.iter().any(|gone| gone == key));
        host.operator_labels = Labels::new(kept.chain(set.pairs())).map_err(|error| invalid("set", error))?;
        let labels = host_labels(&host);
        let change = |key: &str| {
            let [before, after] = [&former, &labels].map(|labels| labels.get(key).map_or("none", String::as_str));
            format!("label {key}: {before} → {after}")
        };
        let keys = request.remove.iter().map(String::as_str).chain(set.pairs().map(|(key, _)| key));
        tx.describe(keys.map(change).collect::<Vec<_>>().join(", "));
        if host.operator_labels != stored_labels {
            tx.set_operator_labels(&host.id, &host.operator_labels).await?;
        }
        tx.commit_if_changed().await?;
        Ok(host)
    }
}

fn without_credentials(ExpectedHost { spec, changed_at, reason }: ExpectedHost) -> site::ExpectedHost {
    let bmc = spec.bmc.unwrap_or_default();
    site::ExpectedHost {
        name: spec.name,
        serial: spec.serial,
        bmc_url: bmc.url,
        bmc_mac: bmc.mac,
        rack: spec.rack,
        instance_type: spec.instance_type,
        reason,
        since: changed_at.to_string(),
    }
}

/// All labels of a host: those of its description, and those of operators.
#[must_use]
pub fn host_labels(host: &Host) -> HashMap<String, String> {
    host.all_labels().into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}

/// Returns one error for several faults of host entries, each of which names its place.
fn invalid_entries(faults: &[impl std::fmt::Display]) -> OpError {
    OpError::InvalidArgument(faults.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))
}

/// A description without a serial number can be meant for the host that has its name, but nothing proves that.
fn with_way_to_correct(error: store::StoreError) -> OpError {
    match &error {
        store::StoreError::Taken { what: "host name", id } => OpError::AlreadyExists(format!(
            "{error}: to correct that host, give its serial number, or use `sitectl host update {id}`"
        )),
        _ => error.into(),
    }
}
