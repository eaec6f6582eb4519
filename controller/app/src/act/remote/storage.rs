//! Boot storage and images: jobs and tasks that a BMC continues by itself.

use bmc::BmcClient;
use fleet::FindingId;
use rules::Action;
use serde_json::Value;

use crate::act::{
    ActionError,
    target::{NewFinding, Target, text},
};
use crate::dpu_install::PLAIN_BUNDLE;

/// The shipped packs' URL for the plain image, which `[dpu_install]` replaces.
const PLACEHOLDER: &str = "http://provisioning/images/preingestion.bfb";

/// What is written to a machine's storage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StorageWork {
    /// Erases the boot storage.
    EraseBootStorage,
    /// Creates a volume on the boot storage.
    CreateBootVolume,
    /// Installs the image of the argument `image`.
    InstallImage,
}

impl StorageWork {
    pub(super) async fn run(
        self,
        bmc: &dyn BmcClient,
        action: &Action,
        boot_url: Option<&str>,
        target: &Target<'_>,
    ) -> Result<Vec<NewFinding>, ActionError> {
        let boss_job = |job: String| vec![NewFinding::new(target.id, rules::Bmc::boss_job, job)];
        Ok(match self {
            Self::EraseBootStorage => boss_job(bmc.erase_boot_storage(target.bmc).await?),
            Self::CreateBootVolume => boss_job(bmc.create_boot_volume(target.bmc).await?),
            Self::InstallImage => match (text(action, "image")?, boot_url.map(|url| url.trim_end_matches('/'))) {
                (PLACEHOLDER, Some(url)) => install(bmc, target, &format!("{url}/dpu/files/{PLAIN_BUNDLE}")).await?,
                (image, _) => install(bmc, target, image).await?,
            },
        })
    }
}

/// Has a BMC download and install the image at `url`.
pub(super) async fn install(
    bmc: &dyn BmcClient,
    target: &Target<'_>,
    url: &str,
) -> Result<Vec<NewFinding>, ActionError> {
    // It shows the result of the task if the BMC has forgotten that.
    let before = bmc.image_version(target.bmc).await.unwrap_or_default();
    Ok(installing(target, bmc.simple_update(target.bmc, url).await?, before))
}

/// Findings of an installation that has begun. `before` is the version of the former image, if that is known.
pub(super) fn installing(target: &Target<'_>, task: String, before: Option<String>) -> Vec<NewFinding> {
    vec![
        NewFinding::new(target.id, FindingId::INSTALL_TASK, task),
        NewFinding::new(target.id, FindingId::IMAGE_BEFORE, before),
        // Otherwise a boot counts only if the BMC happens to be asked in the middle of it.
        NewFinding::new(target.id, FindingId::OS_RUNNING, Value::Null),
        NewFinding::new(target.id, rules::Dpu::install_task, rules::InstallTask::New.as_str()),
    ]
}
