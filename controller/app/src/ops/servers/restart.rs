//! Restarts and reinstalls servers. This module only stores the requests; the rules carry them out.
//!
//! # Invariant
//!
//! A request is carried out once. A repeat is known by its idempotency key, or, without a key, because the same work is
//! still under way. A reinstallation stores its system and its request together, or neither.
//!
//! # The failure that it prevents
//!
//! A client that has lost a response sends its request again. That must not overwrite a system which has been in use since.
//!
//! # Order of steps
//!
//! 1. Find the server among those that the caller sees, and read it again in the transaction.
//! 2. Answer a repeat with the server as it is, and refuse a known key that comes with another request.
//! 3. Refuse if the host cannot begin the work now.
//! 4. Store the request and its key.

use fleet::{HostRecord, Instance, InstanceId, RequestKind, SiteCache};
use proto::tenants::{ReinstallServerRequest, Server, ServerRef, ServerSystem};
use store::Tx;
use types::Timestamp;

use super::{
    errors::with_server_field,
    find::find_server,
    labels::digest,
    request::without_secrets,
    system::{user_data_of, with_system},
};
use crate::{
    findings::KeyedRequest,
    input::user_data,
    ops::{
        bounds::{WantedInstances, check_key_count},
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::{DetailedError, invalid_field},
        error::OpError,
        fields::{check_version, required_text},
        instances::{
            lookup::known_instance,
            power::new_request,
            warnings::{joined, system_warning},
        },
        reason::Reason,
        tenant_name::TenantFilter,
    },
};

/// A host remembers the keys of this many requests.
const KEPT_KEYS: usize = 16;
const KEY_HEADER: &str = "Idempotency-Key";

impl Operations {
    /// Stores the request to reset a server, which also starts one that is stopped.
    pub async fn restart_server(&self, caller: &Caller, request: &ServerRef) -> Result<Server, DetailedError> {
        caller.require(Permission::ManageInstances)?;
        let cache = self.store.cached().await?;
        let found = find_server(&cache, caller, &TenantFilter::from_request(&request.tenant), &request.server)?;
        Box::pin(self.request_restart(caller, found.id)).await?;
        self.server_detailed(caller, &ServerRef { server: found.id.to_string(), tenant: found.tenant }).await
    }

    /// Stores a server's new image, keys and user data, with the request to install them.
    pub async fn reinstall_server(
        &self,
        caller: &Caller,
        request: &ReinstallServerRequest,
    ) -> Result<Server, DetailedError> {
        caller.require(Permission::ManageInstances)?;
        let cache = self.store.cached().await?;
        let found = find_server(&cache, caller, &TenantFilter::from_request(&request.tenant), &request.server)?;
        self.check_new_system(&cache, caller, &found, request).map_err(with_server_field)?;
        Box::pin(self.request_reinstallation(&cache, caller, found.id, request)).await.map_err(with_server_field)?;
        self.server_detailed(caller, &ServerRef { server: found.id.to_string(), tenant: found.tenant }).await
    }

    /// Returns what a caller should know of a reinstallation that will be accepted all the same.
    #[must_use]
    pub fn reinstallation_warning(&self, caller: &Caller, request: &ReinstallServerRequest) -> Option<String> {
        let of_consent = || {
            let tenants = TenantFilter::from_request(&request.tenant);
            let found = find_server(&*self.cached_now()?, caller, &tenants, &request.server).ok()?;
            self.consent_warning(caller, &found.id.to_string())
        };
        let of_system = system_warning(request.user_data(), request.install.as_ref());
        joined([of_system, if request.apply_updates { of_consent() } else { None }])
    }

    /// Refuses a system that is too large, before the writer is taken.
    fn check_new_system(
        &self,
        cache: &SiteCache,
        caller: &Caller,
        before: &Instance,
        request: &ReinstallServerRequest,
    ) -> Result<(), DetailedError> {
        check_key_count(request.ssh_keys.len())?;
        let Instance { config, metadata, .. } = &match with_new_system(cache, before, request) {
            // A repeat may name an image or a key that was deleted since. The transaction tells.
            Err(refusal) if refusal.error().is_because(Reason::UnknownName) => return Ok(()),
            wanted => wanted?,
        };
        self.check_instance_bounds(caller, cache, WantedInstances { config, metadata, count: 1, former: Some(before) })
    }

    async fn request_restart(&self, caller: &Caller, id: InstanceId) -> Result<(), DetailedError> {
        let keyed = keyed_request(caller, id, "restart")?;
        let mut tx = self.begin(caller).await?;
        let instance = known_instance(&mut tx, caller, id).await?;
        let record = tx.host_record(&instance.host).await?;
        if is_repeat(&record, keyed.as_ref())? {
            return Ok(tx.confirm().await?);
        }
        self.check_restartable(&record, &instance, &subject(&instance))?;
        self.check_rules_restart(&record, &subject(&instance))?;
        let is_pending = record.request(RequestKind::InstanceReboot).is_some();
        if is_pending && keyed.is_none() {
            return Ok(tx.confirm().await?);
        }
        if !is_pending {
            tx.put_request(&instance.host, &new_request(caller, &record, RequestKind::InstanceReboot)).await?;
            tx.note_instance(&instance, "restart requested", &caller.to_string(), Timestamp::now()).await?;
        }
        remember(&mut tx, &record, keyed).await?;
        tx.describe_for(&instance.tenant, format!("instance {}: restart requested", instance.id_and_name()));
        Ok(tx.commit().await?)
    }

    async fn request_reinstallation(
        &self,
        cache: &SiteCache,
        caller: &Caller,
        id: InstanceId,
        request: &ReinstallServerRequest,
    ) -> Result<(), DetailedError> {
        // No digest of user data is stored, because viewers could test guesses of secrets against it.
        let mut content =
            serde_json::json!([request.image, request.ssh_keys, request.remove_ssh_keys, request.user_data.is_some()]);
        if request.install.is_some() || request.apply_updates {
            content =
                serde_json::json!([content, request.install.as_ref().map(without_secrets), request.apply_updates]);
        }
        let keyed = keyed_request(caller, id, &content.to_string())?;
        let mut tx = self.begin(caller).await?;
        let before = known_instance(&mut tx, caller, id).await?;
        let record = tx.host_record(&before.host).await?;
        if is_repeat(&record, keyed.as_ref())? {
            if request.user_data.as_deref().is_some_and(|sent| user_data::cleaned(sent) != user_data_of(&before)) {
                return Err(key_is_used());
            }
            return Ok(tx.confirm().await?);
        }
        let wanted = with_new_system(cache, &before, request)?;
        if keyed.is_none() && wanted.config == before.config && is_being_installed(&record, &before) {
            return Ok(tx.confirm().await?);
        }
        check_version(&request.version, before.config_version)?;
        self.check_restartable(&record, &before, &subject(&before))?;
        if record.request(RequestKind::CustomIpxe).is_some() {
            let why = format!("{} is about to begin another reinstallation: try again later", subject(&before));
            return Err(OpError::FailedPrecondition(why).because(Reason::TryAgain).into());
        }

        let now = Timestamp::now();
        let instance = self.store_operating_system(&mut tx, &before, wanted, now).await?;
        let record = tx.host_record(&instance.host).await?;
        let asked = self.reinstallation(&record, new_request(caller, &record, RequestKind::CustomIpxe))?;
        self.check_image_reachable(cache, caller, &instance.config)?;
        tx.put_request(&instance.host, &asked).await?;
        let mut cause = "reinstallation requested";
        if request.apply_updates && self.approve_updates(&mut tx, &record, now).await? {
            cause = "reinstallation requested, pending updates approved";
        }
        tx.note_instance(&instance, cause, &caller.to_string(), now).await?;
        remember(&mut tx, &record, keyed).await?;
        tx.describe_for(&instance.tenant, format!("instance {}: {cause}", instance.id_and_name()));
        Ok(tx.commit().await?)
    }
}

fn subject(instance: &Instance) -> String {
    if instance.metadata.name.is_empty() {
        return format!("instance {}", instance.id);
    }
    format!("instance `{}`", instance.metadata.name)
}

/// Returns the instance with the system that the request names.
fn with_new_system(
    cache: &SiteCache,
    before: &Instance,
    request: &ReinstallServerRequest,
) -> Result<Instance, DetailedError> {
    let system = ServerSystem {
        image: request.image.clone(),
        ssh_keys: request.ssh_keys.clone(),
        remove_ssh_keys: request.remove_ssh_keys,
        user_data: request.user_data.clone(),
        install: request.install.clone(),
    };
    let wanted = with_system(cache, before, &system)?;
    if wanted.config.os.as_ref().is_none_or(|os| os.variant.is_none()) {
        return Err(invalid_field("image", "is needed, since the instance has none"));
    }
    Ok(wanted)
}

fn is_being_installed(record: &HostRecord, instance: &Instance) -> bool {
    let has_begun = record.installation().is_some_and(|installation| installation.is_unfinished());
    instance.deletion_requested_at.is_none() && (has_begun || record.request(RequestKind::CustomIpxe).is_some())
}

/// Returns what is remembered of the call, or `None` if it has no idempotency key.
fn keyed_request(caller: &Caller, id: InstanceId, content: &str) -> Result<Option<KeyedRequest>, DetailedError> {
    let Some(key) = caller.request_key() else { return Ok(None) };
    let key = required_text(KEY_HEADER, key).map_err(OpError::from)?;
    Ok(Some(KeyedRequest { key: digest(&format!("{id} {key}")), content: digest(content) }))
}

/// An unreadable list counts as empty here, since a host with an unreadable finding takes no request anyway.
fn earlier_requests(record: &HostRecord) -> Vec<KeyedRequest> {
    KeyedRequest::FINDING.of(record).map(|found| found.value).unwrap_or_default()
}

fn is_repeat(record: &HostRecord, keyed: Option<&KeyedRequest>) -> Result<bool, DetailedError> {
    let Some(keyed) = keyed else { return Ok(false) };
    match earlier_requests(record).iter().find(|earlier| earlier.key == keyed.key) {
        Some(earlier) if earlier == keyed => Ok(true),
        Some(_) => Err(key_is_used()),
        None => Ok(false),
    }
}

fn key_is_used() -> DetailedError {
    OpError::InvalidArgument(format!("{KEY_HEADER}: was used for another request")).into()
}

async fn remember(tx: &mut Tx, record: &HostRecord, keyed: Option<KeyedRequest>) -> Result<(), DetailedError> {
    let Some(keyed) = keyed else { return Ok(()) };
    let mut requests = earlier_requests(record);
    requests.insert(0, keyed);
    requests.truncate(KEPT_KEYS);
    Ok(tx.put_finding(&record.host.id, &KeyedRequest::FINDING.finding(&requests, Timestamp::now())).await?)
}
