//! Checks, changes and shows the labels of VPCs. They are their tenant's notes, and the site decides nothing by them.

use std::collections::{BTreeMap, HashMap};

use fleet::Vpc;

use crate::ops::{
    context::Operations,
    detailed_error::DetailedError,
    error::OpError,
    fields::{check_label_count, check_unreserved, required_text, short_text},
};

impl Operations {
    /// Returns the labels of a VPC that the caller has been given.
    pub async fn vpc_labels(&self, vpc: &Vpc) -> Result<HashMap<String, String>, OpError> {
        let labels = self.store.cached().await?.vpc_labels.get(&vpc.id.to_string());
        Ok(labels.iter().map(|label| (**label).clone()).collect())
    }
}

/// Returns the labels of a request in the order of their keys, or says what is wrong with one.
pub(super) fn parse_labels(labels: &HashMap<String, String>) -> Result<BTreeMap<String, String>, DetailedError> {
    check_label_count(labels.len())?;
    check_unreserved("labels", labels.keys())?;
    let labels = BTreeMap::from_iter(labels.clone());
    for (key, value) in &labels {
        required_text("labels", key)?;
        short_text("labels", value)?;
    }
    Ok(labels)
}

/// Returns the labels after a request. A label that the request both removes and sets is set.
pub(super) fn changed_labels(
    former: &BTreeMap<String, String>,
    set: BTreeMap<String, String>,
    removed: &[String],
) -> Result<BTreeMap<String, String>, DetailedError> {
    let mut labels = former.clone();
    for key in removed {
        labels.remove(key);
    }
    labels.extend(set);
    check_label_count(labels.len())?;
    Ok(labels)
}
