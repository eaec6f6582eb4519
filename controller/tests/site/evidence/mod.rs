//! Measured boot, machine validation and the lock of SuperNICs, with the steps of the real discovery image.

mod measured_boot;
mod site_file;
mod supernics;
mod swtpm;
mod validation;

use controller::{ReconcileSettings, SiteFile};

use crate::support::{ManagedSite, bare_site, settings};

/// The switches of a site with the boot service and this site file.
fn switches(file: &str) -> rules::Site {
    let mut site = rules::Site { boot_service: true, ..bare_site() };
    SiteFile::parse("site.yaml", file).unwrap().describe_to(&mut site);
    site
}

/// Evaluates the first host until it stays where it is, and returns `STATE: REASON`.
async fn settle(site: &ManagedSite) -> String {
    loop {
        let before = site.record(1).await.life.version;
        site.evaluate(ReconcileSettings { site: site.app.switches().clone(), ..settings() }).await;
        let life = site.record(1).await.life.clone();
        if life.version == before {
            return format!("{}: {}", life.state, site.explain(1).await.reason);
        }
    }
}

#[track_caller]
fn has(text: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| text.contains(part)), "{parts:?} in {text}");
}
