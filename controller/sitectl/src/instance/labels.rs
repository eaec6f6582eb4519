//! The options that change an instance's labels and its protection.

use proto::tenants::UpdateServerRequest;

use crate::filter::label;

#[derive(clap::Args, Default, PartialEq)]
pub(crate) struct LabelArgs {
    /// Sets a label; may be repeated
    #[arg(long = "label", value_name = "KEY=VALUE", value_parser = label)]
    labels: Vec<(String, String)>,
    /// Removes a label; may be repeated
    #[arg(long = "remove-label", value_name = "KEY")]
    remove_labels: Vec<String>,
    /// Whether deleting and reinstalling it are refused
    #[arg(long, value_name = "true|false", num_args = 0..=1, default_missing_value = "true")]
    protected: Option<bool>,
}

impl LabelArgs {
    pub(super) fn is_given(&self) -> bool {
        *self != Self::default()
    }

    pub(crate) fn request(self, server: String, tenant: String) -> UpdateServerRequest {
        let Self { labels, remove_labels, protected } = self;
        UpdateServerRequest {
            server,
            tenant,
            labels: labels.into_iter().collect(),
            remove_labels,
            protected,
            ..Default::default()
        }
    }
}
