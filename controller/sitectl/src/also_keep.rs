//! Lists what a site needs on a new machine besides its backup, from the site's own settings.

use std::path::{Path, PathBuf};

use fleet::Config;
use serde::Serialize;

/// A file or directory that a backup does not have.
#[derive(Debug, Serialize)]
pub(crate) struct Kept {
    pub(crate) path: PathBuf,
    pub(crate) what: &'static str,
    /// The controller starts without it, and it can be built or downloaded again.
    pub(crate) is_replaceable: bool,
}

/// Returns the directory of the settings, which are in `file`, and all that they name outside of it.
pub(crate) fn also_keep(config: &Config, file: &Path) -> Vec<Kept> {
    // Settings can name a path with `..`, which only seems to be within their directory.
    let absolute =
        |path: &Path| path.canonicalize().or_else(|_| std::path::absolute(path)).unwrap_or_else(|_| path.to_owned());
    let file = std::path::absolute(file).unwrap_or_else(|_| file.to_owned());
    let directory = &absolute(file.parent().unwrap_or(&file));
    let mut kept =
        vec![Kept { path: directory.clone(), what: "the settings, and all beside them", is_replaceable: false }];
    let mut add = |path: &Path, what, is_replaceable| {
        let path = absolute(path);
        if !kept.iter().any(|known| path.starts_with(&known.path)) {
            kept.push(Kept { path, what, is_replaceable });
        }
    };
    for (path, what) in needed_to_start(config) {
        if let Some(path) = path {
            add(path, what, false);
        }
    }
    for (path, what) in
        [(&config.database_file, "the database's URL"), (&config.read_replica_file, "the replica's URL")]
    {
        if let Some(path) = path {
            add(&directory.join(path), what, false);
        }
    }
    if let Some(boot) = &config.boot {
        add(&boot.directory, "the discovery image, and what else hosts download", true);
    }
    if let Some(install) = &config.dpu_install {
        for path in [&install.bundle, &install.hbn_image, &install.hbn_configs, &install.agent_package] {
            add(path, "DPUs are installed from it", true);
        }
    }
    kept
}

fn needed_to_start(config: &Config) -> Vec<(Option<&PathBuf>, &'static str)> {
    let tls = config.tls.as_ref();
    let issuer = config.issuer.as_ref();
    let boot = config.boot.as_ref();
    let install = config.dpu_install.as_ref();
    vec![
        (config.site_file.as_ref(), "the site file"),
        (config.rules.as_ref(), "the rules"),
        (tls.map(|tls| &tls.cert), "the controller's certificate"),
        (tls.map(|tls| &tls.key), "the controller's key"),
        (tls.and_then(|tls| tls.client_ca.as_ref()), "the CAs of clients"),
        (issuer.map(|issuer| &issuer.cert), "the CA of machines"),
        (issuer.map(|issuer| &issuer.key), "the key of that CA"),
        (config.access.as_ref().and_then(|access| access.refused.as_ref()), "the revoked certificates"),
        (config.oidc.as_ref().and_then(|oidc| oidc.ca.as_ref()), "the CA of the OIDC issuer"),
        (config.bmc.ca.as_ref(), "the CA of BMCs"),
        (config.bmc.uefi_password_file.as_ref(), "the password of the hosts' BIOS"),
        (config.bmc.vendor_tables.as_ref(), "the vendor tables"),
        (config.bmc.dpu_platform_certificate.as_ref(), "the certificate for the DPUs' Secure Boot"),
        (config.firmware.catalogue.as_ref(), "the catalogue of firmware"),
        (config.management_dhcp.as_ref().and_then(|dhcp| dhcp.template.as_ref()), "the template for Kea"),
        (boot.and_then(|boot| boot.ca.as_ref()), "the CA for discovery images"),
        (boot.and_then(|boot| boot.templates.as_ref()), "the templates of boot scripts"),
        (install.map(|install| &install.agent_config), "the settings of new DPUs' agents"),
        (install.and_then(|install| install.authorized_keys.as_ref()), "the SSH keys for DPUs"),
        (install.and_then(|install| install.templates.as_ref()), "the templates that install DPUs"),
    ]
}

/// Words the list. The settings do not say where the other things are that its last line names.
pub(crate) fn describe(kept: &[Kept]) -> String {
    let mut lines = Vec::new();
    for (is_replaceable, heading) in [
        (false, "A new machine also needs these, so keep a copy of them:"),
        (true, "These can be made again, but a copy saves time:"),
    ] {
        let of_kind = Vec::from_iter(kept.iter().filter(|one| one.is_replaceable == is_replaceable));
        if !of_kind.is_empty() {
            lines.push(heading.to_owned());
            lines.extend(of_kind.iter().map(|one| format!("  {}  ({})", one.path.display(), one.what)));
        }
    }
    lines.push(
        "Keep the CA's directory `pki` too, and any file or program that the site file or the catalogue names."
            .to_owned(),
    );
    lines.join("\n")
}
