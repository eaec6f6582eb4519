//! The boot service: who gets which script, how long the identity of a discovery image lasts, and HTTP.

mod http;
mod scripts;
mod settings;

use std::{fs, net::IpAddr, path::Path, sync::Arc};

use app::{
    boot::{BootScript, BootService, GrpcServer},
    ops::Operations,
};
use controller::{Config, RuleSettings, Site, store::Store};

use crate::support::{TestSite, bare_site, dpu, rule_settings, site_network};

const URL: &str = "http://10.180.61.80:8080";

/// The table `[boot]`, for the files in `boot/`.
fn boot_table(more: &str) -> String {
    format!("[boot]\nurl = '{URL}'\ndirectory = 'boot'\nexternal_dpu_install = true\n{more}\n")
}

/// Writes the files for x86-64, each with its name as its content.
fn write_files(dir: &Path) {
    fs::create_dir_all(dir.join("boot/x86_64")).unwrap();
    for name in ["ipxe.efi", "vmlinuz", "initrd.img"] {
        fs::write(dir.join("boot/x86_64").join(name), name).unwrap();
    }
}

/// The operations of a controller with the boot service, without its servers and its reconciler.
struct Booting {
    site: TestSite,
    ops: Operations,
}

impl Booting {
    /// Starts on a store that has hosts. `settings` are added to `[boot]`.
    fn on(store: Store, pack: &Path, settings: &str) -> Self {
        let config = Config::parse("config.toml", &boot_table(settings)).unwrap();
        let server = GrpcServer { port: 1079, ca_pem: Some("abc".to_owned()), needs_certificates: true };
        let service = BootService::new(&config.boot.unwrap(), server).unwrap();
        let switches = rules::Site { boot_service: config.site.boot_service, ..bare_site() };
        let (settings, rules) = (RuleSettings { switches, ..rule_settings() }, rules::load_pack(pack).unwrap());
        let site = Site::resume(store, Some(site_network()), settings, Arc::new(rules));
        let site = crate::support::with_settings(&site, |settings| settings.boot = Some(Arc::new(service)));
        Self { site: TestSite::of(&site), ops: site.operations() }
    }

    /// The admin address of host `n` behind one of its DPUs.
    async fn address(&self, n: usize, position: usize) -> IpAddr {
        let record = self.ops.host_record(&format!("host-{n}")).await.unwrap();
        record.numbers_of(&dpu(n, position)).admin_address.unwrap()
    }

    /// What host `n` gets at its admin address.
    async fn script(&self, n: usize) -> BootScript {
        self.ops.boot_script_by_address(self.address(n, 0).await).await.unwrap()
    }

    async fn token(&self, n: usize) -> String {
        let script = self.script(n).await.text;
        argument(&script, "rackgate.token").unwrap_or_else(|| panic!("no token in:\n{script}")).to_owned()
    }
}

/// The value of a kernel argument in a script.
fn argument<'a>(script: &'a str, name: &str) -> Option<&'a str> {
    script.split_whitespace().find_map(|word| word.strip_prefix(name)?.strip_prefix('='))
}
