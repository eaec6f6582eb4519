//! Finds what belongs to a tenant by its name or id, and keeps `create` from replacing it.

use fleet::AmbiguousName;
use tonic::{Request, metadata::MetadataValue};

use crate::{arguments::OfTenant, failure::Failure};

/// A thing that belongs to a tenant.
pub(crate) trait Owned {
    /// Messages call it by this word.
    const KIND: &'static str;

    fn name(&self) -> &str;

    fn tenant(&self) -> &str;

    fn id(&self) -> Option<&str> {
        None
    }

    /// Returns the option that tells it from others of the same name.
    fn qualifier(&self) -> String {
        format!("--tenant {}", self.tenant())
    }
}

/// The arguments that name such a thing.
#[derive(clap::Args)]
pub(crate) struct Named {
    /// Its name
    pub(crate) name: String,
    #[command(flatten)]
    pub(crate) of: OfTenant,
}

impl Named {
    /// Returns the one thing that the arguments name. It fails if none fits, or several do.
    pub(crate) fn find<T: Owned>(&self, all: Vec<T>) -> Result<T, Failure> {
        let Self { name, of } = self;
        match AmbiguousName::check(name, T::KIND, self.fitting(all), |one| {
            (format!("{} {}", one.name(), one.qualifier()), String::new())
        }) {
            Ok(Some(found)) => Ok(found),
            Ok(None) if of.tenant.is_empty() => Err(Failure::missing(T::KIND, name)),
            Ok(None) => Err(Failure::NotFound(format!("{} has no {} `{name}`", of.tenant, T::KIND))),
            Err(several) => Err(Failure::Usage(several.to_string())),
        }
    }

    fn fitting<T: Owned>(&self, mut all: Vec<T>) -> Vec<T> {
        let tenant = &self.of.tenant;
        let mut names = vec![self.name.clone()];
        if !tenant.is_empty() {
            all.retain(|one| one.tenant() == tenant);
            // Operators see a VPC or a group that a tenant has created itself as NAME@TENANT.
            names.push(format!("{}@{tenant}", self.name));
        }
        // An id never stands for anything else, so that no choice of a name can hide another thing.
        let has_id = |one: &T| one.id() == Some(self.name.as_str());
        if all.iter().any(has_id) {
            all.retain(has_id);
            return all;
        }
        let name = names.iter().find(|name| all.iter().any(|one| one.name() == *name));
        all.retain(|one| name.is_some_and(|name| one.name() == name));
        all
    }

    /// Refuses a name that is in use.
    pub(crate) fn check_new<T: Owned>(&self, all: Vec<T>) -> Result<(), Failure> {
        if self.fitting(all).is_empty() {
            return Ok(());
        }
        Err(Failure::Refused(format!("the {} `{}` exists already: change it with `update`", T::KIND, self.name)))
    }
}

/// Says what has become of a VPC or a group whose deletion the site has accepted.
pub(crate) fn deleted(name: &str, is_left: bool) -> String {
    if is_left {
        return format!("{name} is being deleted; that finishes by itself once no DPU uses it");
    }
    format!("{name} is deleted")
}

/// Wraps a message so that the controller replaces nothing, even if another caller has just taken the name. A
/// controller of 0.4.0 ignores this, so [`Named::check_new`] is needed too.
pub(crate) fn creating<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert("if-none-match", MetadataValue::from_static("*"));
    request
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Thing {
        id: &'static str,
        name: &'static str,
        tenant: &'static str,
    }

    impl Owned for Thing {
        const KIND: &'static str = "thing";

        fn name(&self) -> &str {
            self.name
        }

        fn tenant(&self) -> &str {
            self.tenant
        }

        fn id(&self) -> Option<&str> {
            Some(self.id)
        }
    }

    fn find(name: &str, tenant: &str) -> Result<&'static str, Failure> {
        let all = vec![
            Thing { id: "1", name: "blue", tenant: "acme" },
            Thing { id: "2", name: "blue", tenant: "globex" },
            Thing { id: "3", name: "red@globex", tenant: "globex" },
            Thing { id: "4", name: "1", tenant: "globex" },
        ];
        let named = Named { name: name.to_owned(), of: OfTenant { tenant: tenant.to_owned() } };
        named.find(all).map(|thing| thing.id)
    }

    #[test]
    fn a_name_never_leads_to_another_tenants_thing() {
        for (name, tenant, id) in
            [("blue", "globex", "2"), ("red", "globex", "3"), ("red@globex", "", "3"), ("1", "", "1")]
        {
            assert_eq!(find(name, tenant).unwrap(), id, "{name} of {tenant}");
        }
        for (name, tenant) in [("red", ""), ("red@globex", "acme"), ("2", "acme"), ("", "")] {
            assert!(matches!(find(name, tenant), Err(Failure::NotFound(_))), "{name} of {tenant}");
        }
        assert!(find("blue", "").unwrap_err().to_string().contains("blue --tenant globex"));
    }
}
