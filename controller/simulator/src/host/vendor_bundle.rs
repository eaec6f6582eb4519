//! A BlueField's BMC that really downloads the image which it is to install.

use std::process::Command;

use serde_json::json;

use super::vendor::Vendor;

impl Vendor {
    /// Downloads the image of the last `SimpleUpdate` when its task is first read, if the faults name a file for it.
    /// A guess: no source says which client a BMC has, or how it words a failure.
    pub(super) fn download_bundle(&self, task: &str) {
        let asked = self.with(|state| {
            let file = state.faults.keeps_bundle_in.clone().filter(|_| task.contains("/Tasks/"))?;
            Some((state.bundle_url.take()?, file))
        });
        let Some((url, file)) = asked else { return };
        let mut curl = Command::new("curl");
        curl.args(["--fail", "--silent", "--noproxy", "*", "--output"]).arg(file).arg(&url);
        if url.starts_with("http://127.") && curl.status().is_ok_and(|status| status.success()) {
            return;
        }
        self.with(|state| {
            if let Some(task) = state.resources.get_mut(task) {
                task["JobState"] = "Exception".into();
                task["Messages"] = json!([{ "Message": "The transfer of the image has failed." }]);
            }
        });
    }
}
