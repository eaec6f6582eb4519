//! Finds resources by the links that a BMC declares. The usual path is taken only where it declares none.

use serde_json::Value;

use super::{Call, Resource};
use crate::{
    BmcError,
    words::{ROOT, link},
};

/// Most pages of one collection. An iDRAC has fifty members on each.
const MAX_PAGES: usize = 20;
/// Most members on all of them.
const MAX_MEMBERS: usize = 10_000;

/// The id of a collection's member, with which its path ends.
pub(crate) fn id_of(path: &str) -> &str {
    path.trim_end_matches('/').rsplit('/').next().unwrap_or(path)
}

impl Resource {
    /// Where a property such as `Oem/Lenovo/Security` links to. It may be among the `Links`.
    pub(crate) fn link(&self, name: &str) -> Option<String> {
        ["", "/Links"].iter().find_map(|part| link(self.body.pointer(&format!("{part}/{name}"))?))
    }

    /// The same, or else the path of that name below this resource.
    pub(crate) fn below(&self, name: &str) -> String {
        self.link(name).unwrap_or_else(|| format!("{}/{name}", self.path))
    }
}

impl Call<'_> {
    /// A resource; none if the BMC does not have it.
    pub(crate) async fn find(&self, path: &str) -> Result<Option<Resource>, BmcError> {
        match self.get(path).await {
            Err(BmcError::Refused { status: 404, .. }) => Ok(None),
            found => found.map(Some),
        }
    }

    /// Path of a service or collection of the root, such as `UpdateService`.
    pub(crate) async fn service(&self, name: &str) -> Result<String, BmcError> {
        let property = if name == "TaskService" { "Tasks" } else { name };
        Ok(link(&self.root().await?[property]).unwrap_or_else(|| format!("{ROOT}{name}")))
    }

    /// Path of a collection of such a service.
    pub(crate) async fn of_service(&self, service: &str, name: &str) -> Result<String, BmcError> {
        self.below(&self.service(service).await?, name).await
    }

    /// [`Resource::below`] of the resource at `path`.
    pub(crate) async fn below(&self, path: &str, name: &str) -> Result<String, BmcError> {
        Ok(self.find(path).await?.map_or_else(|| format!("{path}/{name}"), |found| found.below(name)))
    }

    /// Path of the member with this id.
    pub(crate) async fn member(&self, collection: &str, id: &str) -> Result<String, BmcError> {
        let listed = self.members_if_any(collection).await?.into_iter().find(|path| id_of(path) == id);
        Ok(listed.unwrap_or_else(|| format!("{collection}/{id}")))
    }

    /// Path of the chassis with this id.
    pub(crate) async fn chassis(&self, id: &str) -> Result<String, BmcError> {
        self.member(&self.service("Chassis").await?, id).await
    }

    /// Members of a collection that the BMC need not have.
    pub(crate) async fn members_if_any(&self, path: &str) -> Result<Vec<String>, BmcError> {
        match self.members(path).await {
            Err(BmcError::Refused { status: 404, .. }) => Ok(Vec::new()),
            members => members,
        }
    }

    /// Members on all pages of a collection, as paths of the BMC.
    pub(crate) async fn members(&self, path: &str) -> Result<Vec<String>, BmcError> {
        let (mut members, mut next) = (Vec::new(), path.to_owned());
        for _ in 0..MAX_PAGES {
            let page = self.get(&next).await?.body;
            let links = match page.get("Members") {
                Some(Value::Array(links)) => links.as_slice(),
                // Some BMCs write an empty list like this.
                Some(Value::Null) => &[],
                _ => return Err(self.unexpected(format!("{path} has no list `Members`"))),
            };
            let before = members.len();
            if before + links.len() > MAX_MEMBERS {
                return Err(self.unexpected(format!("{path} has more than {MAX_MEMBERS} members")));
            }
            for member in links.iter().filter_map(link) {
                members.extend(Some(self.own_path(&member)?).filter(|member| !members.contains(member)));
            }
            match page["Members@odata.nextLink"].as_str() {
                Some(link) if members.len() > before => link.clone_into(&mut next),
                _ => return Ok(members),
            }
        }
        Err(self.unexpected(format!("{path} has more than {MAX_PAGES} pages")))
    }
}
