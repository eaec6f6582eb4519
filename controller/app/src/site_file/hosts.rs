//! The `hosts` part of the site file, and `bmc`, the default login of BMCs.

use std::path::Path;

use fleet::hardware::SKU_LABEL;
use proto::{
    common,
    site::{BmcSpec, DpuSpec, HostSpec, OobMacs},
};

use super::{
    fault::Doubt,
    section::Section,
    written::{COMMAND, Written},
};

/// Maximum size of a password file in bytes.
const MAX_BYTES: u64 = 4 << 10;
/// Keys that can give a password.
const PASSWORD_KEYS: [&str; 4] = ["password", "password_file", "password_env", COMMAND];

/// Reads `hosts`, with the structure of `HostSpec` in the operator API. Paths of password files are relative to `base`.
pub(super) fn read(root: &Section<'_>, base: &Path) -> Vec<HostSpec> {
    let sources = PasswordSources { written: Written::by_all(root, base), base };
    let common = root.section("bmc").map(|section| GivenLogin::alone(&section, &sources));
    let logins = LoginSources { common: common.unwrap_or_default(), sources };
    root.sections("hosts").iter().map(|section| host(section, &logins)).collect()
}

/// User and password of a BMC.
#[derive(Default, Clone)]
struct GivenLogin {
    username: String,
    password: String,
}

struct LoginSources<'a> {
    /// Default login of BMCs.
    common: GivenLogin,
    sources: PasswordSources<'a>,
}

/// Sources of passwords outside the file.
struct PasswordSources<'a> {
    written: Written,
    base: &'a Path,
}

impl GivenLogin {
    fn into_spec(self) -> BmcSpec {
        BmcSpec { username: self.username, password: self.password, ..BmcSpec::default() }
    }

    /// Reads a mapping that has nothing but a login.
    fn alone(section: &Section<'_>, sources: &PasswordSources<'_>) -> Self {
        section.only(&[&["username"], PASSWORD_KEYS.as_slice()].concat());
        Self::read(section, sources)
    }

    fn read(section: &Section<'_>, sources: &PasswordSources<'_>) -> Self {
        Self {
            username: section.value("username").unwrap_or_default(),
            password: password(section, sources).unwrap_or_default(),
        }
    }
}

/// The password from the site file, a password file, an environment variable or a command.
fn password(section: &Section<'_>, sources: &PasswordSources<'_>) -> Option<String> {
    let mut given = PASSWORD_KEYS.into_iter().filter(|key| section.has(key));
    let Some(key) = given.next() else {
        for key in &PASSWORD_KEYS[1..] {
            section.not_empty(key, "give a value, or leave the key out");
        }
        return section.secret("password");
    };
    if let Some(second) = given.next() {
        section.fault(second, format_args!("there is `{key}`, too: say it once"));
    }
    if key == COMMAND {
        let written = sources.written.by(&section.list(COMMAND));
        return written.map_err(|fault| section.fault(COMMAND, fault)).ok();
    }
    if key == "password" {
        return section.secret(key);
    }
    let text = section.unprintable(key)?;
    let read = match key {
        "password_file" => types::read_secret(&sources.base.join(&text), MAX_BYTES).map_err(|error| error.to_string()),
        _ => std::env::var(&text).map_err(|error| error.to_string()),
    };
    match read.as_ref().map(|text| text.trim_end_matches(['\r', '\n'])) {
        Ok("") => section.fault(key, format_args!("`{}` is empty", text.escape_default())),
        Ok(password) => {
            if password.contains(['\r', '\n']) {
                let why = format!("`{}` has more than one line", text.escape_default());
                section.ambiguous(key, Doubt::SeveralLines(text.clone()), why);
            }
            return Some(password.to_owned());
        }
        Err(error) => section.fault(key, format_args!("`{}`: {error}", text.escape_default())),
    }
    None
}

fn host(section: &Section<'_>, logins: &LoginSources<'_>) -> HostSpec {
    section.only(&[
        "name",
        "machine_id",
        "serial",
        "bmc",
        "dpu_bmc",
        "dpus",
        "initial_state",
        "mac",
        "oob_macs",
        "instance_type",
        "rack",
        "labels",
        "sku",
    ]);
    let is_expected = !section.has("machine_id");
    // An expected host may have no `bmc` yet, but it needs the default login to be found.
    let default_bmc = is_expected.then(|| logins.common.clone().into_spec());
    let dpu_bmc = section.section("dpu_bmc").map(|section| GivenLogin::alone(&section, &logins.sources).into_spec());
    if dpu_bmc.is_some() && !is_expected {
        section.fault("dpu_bmc", "is only for a host without `machine_id`: give each DPU its `bmc`");
    }
    HostSpec {
        name: section.value("name").unwrap_or_default(),
        machine_id: machine_id(section),
        bmc: section.section("bmc").map(|section| bmc(&section, logins)).or_else(|| default_bmc.clone()),
        dpus: section.sections("dpus").iter().map(|section| dpu(section, logins)).collect(),
        initial_state: section.value("initial_state").unwrap_or_default(),
        mac: section.value("mac").unwrap_or_default(),
        oob_macs: section.has("oob_macs").then(|| OobMacs { macs: section.list("oob_macs") }),
        labels: labels(section).into_iter().collect(),
        rack: section.value("rack").unwrap_or_default(),
        instance_type: section.value("instance_type").unwrap_or_default(),
        serial: section.value("serial").unwrap_or_default(),
        dpu_bmc: dpu_bmc.or(default_bmc),
        without_dpus: is_expected && section.has("dpus") && section.sections("dpus").is_empty(),
    }
}

/// `sku` is another way to write that label.
fn labels(section: &Section<'_>) -> Vec<(String, String)> {
    let pairs = |all: Section<'_>| -> Vec<(String, String)> {
        all.keys().map(|key| (key.to_owned(), all.value(key).unwrap_or_default())).collect()
    };
    let mut labels = section.section("labels").map(pairs).unwrap_or_default();
    if let Some(sku) = section.value::<String>("sku") {
        if labels.iter().any(|(key, _)| key == SKU_LABEL) {
            section.fault("sku", "there is a label `sku`, too: say it once");
        }
        labels.push((SKU_LABEL.to_owned(), sku));
    }
    labels
}

fn dpu(section: &Section<'_>, logins: &LoginSources<'_>) -> DpuSpec {
    section.only(&["name", "machine_id", "serial", "bmc", "oob_mac"]);
    DpuSpec {
        machine_id: machine_id(section),
        name: section.value("name").unwrap_or_default(),
        bmc: section.section("bmc").map(|section| bmc(&section, logins)),
        oob_mac: section.value("oob_mac").unwrap_or_default(),
        serial: section.value("serial").unwrap_or_default(),
    }
}

fn bmc(section: &Section<'_>, logins: &LoginSources<'_>) -> BmcSpec {
    section.only(
        &[&["url", "username", "mac", "system_id", "vendor", "maker", "never_lock"], PASSWORD_KEYS.as_slice()].concat(),
    );
    let own = GivenLogin::read(section, &logins.sources);
    let own = if own.username.is_empty() && own.password.is_empty() { logins.common.clone() } else { own };
    BmcSpec {
        url: section.unprintable("url").unwrap_or_default(),
        username: own.username,
        password: own.password,
        mac: section.value("mac").unwrap_or_default(),
        system_id: section.value("system_id").unwrap_or_default(),
        // `maker` is what an earlier release called it.
        vendor: section.value("vendor").or_else(|| section.value("maker")).unwrap_or_default(),
        never_lock: section.value("never_lock").unwrap_or_default(),
    }
}

fn machine_id(section: &Section<'_>) -> Option<common::MachineId> {
    section.value_or_in("machine_id", "id").map(|id| common::MachineId { id })
}
