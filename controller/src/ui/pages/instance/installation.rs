//! An instance's operating system, and how far its installation is.

use fleet::{HostRecord, ImageUrl, InstallSource, InstallStage, Instance};
use maud::{Markup, html};
use serde::Serialize;
use types::installer::Step;

use crate::ui::parts::{badge, bar, clipped};

/// Has neither user data nor the iPXE script, nor the credentials of the image's URL.
#[derive(Serialize)]
pub(super) struct OperatingSystem {
    source: Option<InstallSource>,
    image_url: Option<String>,
    installation: Option<InstallStage>,
    /// These parts of the system are only stored for the next installation.
    not_installed: Vec<String>,
}

impl OperatingSystem {
    pub(super) fn of(record: &HostRecord, instance: &Instance) -> Self {
        let mut installation = record.installation().map(|installation| installation.stage);
        let url = instance.image().and_then(|image| ImageUrl::parse(&image.url).ok());
        if let (Some(InstallStage::Failed { detail, .. }), Some(url)) = (&mut installation, url) {
            *detail = url.redact(detail);
        }
        Self {
            source: InstallSource::of(&instance.config),
            image_url: instance.image().map(|image| clipped(&ImageUrl::outline(&image.url), 400)),
            installation,
            not_installed: app::ops::parts_not_installed(record),
        }
    }

    /// Terms of a description list.
    pub(super) fn html(&self) -> Markup {
        html! {
            dt { "System" }
            dd {
                @match (&self.image_url, self.source) {
                    (Some(url), _) => { "image " code { (url) } }
                    (None, Some(_)) => { "the tenant's iPXE script" }
                    (None, None) => { "none given" }
                }
            }
            @if !self.not_installed.is_empty() {
                dt { "Not installed" }
                dd { "stored for the next installation: " (self.not_installed.join(", ").replace('_', " ")) }
            }
            @if let Some(stage) = &self.installation { dt { "Installation" } dd { (progress(stage)) } }
        }
    }
}

fn progress(stage: &InstallStage) -> Markup {
    match stage {
        InstallStage::Pending => badge("used", "has not begun"),
        InstallStage::Done => badge("good", "done"),
        InstallStage::Failed { detail, .. } => html! { (badge("bad", "failed")) " " (clipped(detail, 400)) },
        InstallStage::Running { step, done_bytes, total_bytes } => {
            let step = match step {
                Step::Downloading => "downloading",
                Step::Verifying => "verifying",
                Step::Writing => "writing",
                Step::Configuring => "configuring",
            };
            html! {
                (badge("used", step)) " "
                @match total_bytes {
                    Some(total) => { (bar("used", *done_bytes, *total, None)) (done_bytes >> 20) " of " (total >> 20) " MiB" }
                    None => { @if *done_bytes > 0 { (done_bytes >> 20) " MiB" } }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_running_installation_shows_its_step_and_bytes() {
        let stage = InstallStage::Running { step: Step::Writing, done_bytes: 3 << 20, total_bytes: Some(12 << 20) };
        let html = progress(&stage).into_string();
        assert!(html.contains(">writing<") && html.ends_with("3 of 12 MiB"), "{html}");
    }
}
