//! Replaces the default password of a vendor's BMCs with the site's, before anything else is done. For
//! [`crate::machine`].

use serde_json::json;

use crate::{Access, BmcError, Class, Redfish, lockdown, machine::Machine, password, vendors};

/// Makes sure that a user with a default password gets the site's. A login that the BMC accepted is not checked again,
/// and a default password that it refused is not tried again.
pub(crate) async fn secure(redfish: &Redfish, machine: &Machine<'_>, access: &Access) -> Result<(), BmcError> {
    let factory = vendors::login(machine.class).filter(|(user, _)| *user == access.username);
    let Some((_, factory)) = factory.filter(|(_, password)| *password != access.password) else { return Ok(()) };
    if machine.call.was_accepted() == Some(true) {
        return Ok(());
    }
    // Anything but the root needs a login.
    let refused = match machine.call.get(&machine.call.service("Managers").await?).await {
        Err(refused @ BmcError::Unauthorized { .. }) => refused,
        Err(gone) if gone.is_silence() => return Err(gone),
        _ => return Ok(()),
    };
    let with_factory = Access { password: factory.to_owned(), ..access.clone() };
    let mut call = redfish.call(&with_factory, "giving its user the site's password")?;
    call.new_password = &access.password;
    if call.was_accepted() == Some(false) {
        return Err(refused);
    }
    let factory = Machine { call, class: machine.class, models: machine.models.clone() };
    let work = || forgetting_logins(machine, change(&factory, access));
    match lockdown::unlocked_for_new_login(&factory, Some(machine), work).await {
        Err(BmcError::Unauthorized { .. }) => Err(refused),
        changed => changed.map_err(|error| password::without(error, &[&access.password])),
    }
}

/// Once a password has changed, it no longer counts which logins the BMC accepted or refused.
pub(crate) async fn forgetting_logins(
    machine: &Machine<'_>,
    change: impl Future<Output = Result<(), BmcError>>,
) -> Result<(), BmcError> {
    change.await?;
    machine.call.forget_logins();
    Ok(())
}

/// Nothing but the account may be open yet, so it is tried at the vendor's usual path before any link is followed.
async fn change(machine: &Machine<'_>, access: &Access) -> Result<(), BmcError> {
    let body = json!({ "Password": access.password });
    if let Some(id) = vendors::account(machine.class) {
        match machine.patch(&usual(machine, id).await?, &body).await {
            Err(BmcError::Refused { status: 404, .. } | BmcError::PasswordChangeRequired { .. }) => {}
            changed => return changed.map(drop),
        }
    }
    let account = match found(machine, access).await {
        Err(BmcError::PasswordChangeRequired { account: Some(account), .. }) => account,
        // An iDRAC comes with its user in the second slot.
        Err(BmcError::PasswordChangeRequired { .. } | BmcError::Refused { status: 403, .. })
            if machine.class == Class::Dell =>
        {
            usual(machine, "2").await?
        }
        account => account?,
    };
    machine.patch(&account, &body).await.map(drop)
}

async fn usual(machine: &Machine<'_>, id: &str) -> Result<String, BmcError> {
    Ok(format!("{}/Accounts/{id}", machine.call.service("AccountService").await?))
}

/// Changes the password of the user who is logged in.
pub(crate) async fn change_own(machine: &Machine<'_>, access: &Access, new: &str) -> Result<(), BmcError> {
    let is_first_user = vendors::login(machine.class).is_some_and(|(user, _)| user == access.username);
    let id = if machine.class == Class::Dell { Some("2") } else { vendors::account(machine.class) };
    let account = match (found(machine, access).await, id) {
        (Err(BmcError::PasswordChangeRequired { account: Some(account), .. }), _) => account,
        (Err(BmcError::PasswordChangeRequired { .. }), Some(id)) if is_first_user => usual(machine, id).await?,
        (account, _) => account?,
    };
    let changed = machine.patch(&account, &json!({ "Password": new })).await;
    changed.map(drop).map_err(|error| password::without(error, &[new, &access.password]))
}

/// Path of the user's account.
async fn found(machine: &Machine<'_>, access: &Access) -> Result<String, BmcError> {
    let accounts = machine.call.of_service("AccountService", "Accounts").await?;
    if matches!(machine.class, Class::BlueField | Class::Grace) {
        return machine.call.member(&accounts, &access.username).await;
    }
    for path in machine.call.members(&accounts).await? {
        if machine.call.get(&path).await?.body["UserName"].as_str() == Some(&access.username) {
            return Ok(path);
        }
    }
    Err(machine.call.unexpected(format!("{accounts} has no user `{}`", access.username)))
}
