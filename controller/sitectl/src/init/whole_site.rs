//! Writes a whole site: settings, site file, rules, certificates, and the configuration of DPUs and Kea.

use std::{
    fs::{self, Permissions},
    io,
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown},
    path::Path,
};

use app::boot::FILES_PATH;
use serde_json::json;

use super::{
    answers::{Answers, unfit},
    examples::{CONFIG, RULES, SITE_FILE},
    rules::RulesForm,
    texts::{self, DPU_FILES, KEA_ACCESS, PACKAGED},
};
use crate::{
    failure::Failure,
    output::Format,
    pki,
    profile::{self, Profile, Stored},
    terminal,
};

const PACKAGE_STATE: &str = "/var/lib/site-controller";
const UEFI_PASSWORD: &str = "uefi-password";
/// A trial keeps its disk images in this folder of the boot directory.
const IMAGES: &str = "images";
/// What the controller needs of the certificates and keys.
const OF_CONTROLLER: [&str; 5] = ["controller.pem", "controller.key", "clients.pem", "dpu-ca.pem", "dpu-ca.key"];

/// The package's settings, if nobody has changed them, are the only file that is replaced.
pub(super) fn run(dir: &Path, answers: &Answers, form: Option<RulesForm>, format: Format) -> Result<String, Failure> {
    let failed = |error: io::Error| Failure::Refused(format!("cannot write to {}: {error}", dir.display()));
    let (dir, keys) =
        (&std::path::absolute(dir).map_err(failed)?, &std::path::absolute(&answers.more.pki).map_err(failed)?);
    let is_packaged = fs::read_to_string(dir.join(CONFIG)).is_ok_and(|text| text == PACKAGED);
    let state = if is_packaged { Path::new(PACKAGE_STATE) } else { dir };
    let mut files = files(answers, state)?;
    let own =
        files.iter().map(|(name, _)| name.as_str()).chain(["pki"]).filter(|name| !(is_packaged && *name == CONFIG));
    let existing: Vec<_> = own.filter(|name| fs::symlink_metadata(dir.join(name)).is_ok()).collect();
    if !existing.is_empty() {
        return Err(Failure::Refused(format!(
            "{} already has {}: nothing was written",
            dir.display(),
            existing.join(", ")
        )));
    }
    if keys.join("ca.pem").exists() {
        return Err(Failure::Refused(format!(
            "{} has the CA of another site: name a new directory with --pki",
            keys.display()
        )));
    }
    if ["ca", "dpu-ca", "clients", "controller"].contains(&answers.more.operator.as_str()) {
        return Err(Failure::Usage("--operator: one of the site's own certificates has that name".to_owned()));
    }
    if !dir.join(RULES).exists() {
        let rules = RulesForm::choose(form)?.files();
        files.extend(rules.into_iter().map(|(path, text)| (format!("{RULES}/{path}"), text)));
    }
    fs::create_dir_all(dir).map_err(failed)?;
    rustix::fs::access(dir, rustix::fs::Access::WRITE_OK).map_err(|error| failed(error.into()))?;
    let more = &answers.more;
    // The web UI listens on loopback, so browsers call it by one of the last two names.
    let mut hosts =
        vec![answers.host.clone(), answers.address.to_string(), "127.0.0.1".to_owned(), "localhost".to_owned()];
    hosts.dedup();
    pki::create_site(keys, more.name.as_str(), hosts, more.operator.as_str())?;
    write(dir, state, keys, files).map_err(failed)?;
    let downloads = if more.without_dpus { state.join("boot").join(IMAGES) } else { state.join("dpu") };
    make_directory(&downloads).map_err(failed)?;
    if more.management_prefix.is_none() && more.site_prefixes.is_empty() {
        terminal::warn(
            "no --site-prefixes: the controller closes the BMCs that it learns of, but tenants reach your switches and \
             DPUs' management ports until `site_fabric_prefixes` in the site file has their networks",
        );
    }

    let quoted = |path: &Path| shlex::try_quote(&path.to_string_lossy()).unwrap_or_default().into_owned();
    let key = |name: &str| quoted(&keys.join(name));
    let mut steps = vec![format!("agent/host/build-image {}", quoted(&state.join("boot")))];
    if !more.external_dpu_install {
        let names = DPU_FILES.map(|(_, name)| name).join(", ");
        steps.push(format!("# copy NVIDIA's files and the agent's package to {}, as {names}", quoted(&downloads)));
    }
    if more.without_dpus {
        let url = format!("http://{}:8080{FILES_PATH}/{IMAGES}", answers.address);
        steps.push(format!("# copy a disk image to {}/FILE; its URL is then {url}/FILE", quoted(&downloads)));
    }
    if more.management_prefix.is_some() {
        let units = quoted(&dir.join("systemd"));
        let user = if is_packaged { "site-controller" } else { "\"$USER\"" };
        steps.push(format!("apt-get install kea-dhcp4-server && adduser {user} _kea"));
        steps.push(format!("cp -r {units}/* /etc/systemd/system"));
        steps.push("systemctl daemon-reload && systemctl restart kea-dhcp4-server".to_owned());
    }
    let user = if is_packaged { "runuser -u site-controller -- " } else { "" };
    let controller = format!("{user}site-controller --config {}", quoted(&dir.join(CONFIG)));
    steps.extend([format!("{controller} check-config"), format!("{controller} init")]);
    steps.push(if is_packaged { "systemctl enable --now site-controller".to_owned() } else { controller });
    let host = &answers.host;
    let operator = &more.operator;
    let (ca, cert, own) = (key("ca.pem"), key(&format!("{operator}.pem")), key(&format!("{operator}.key")));
    let export =
        format!("export SITECTL_CONTROLLER=https://{host}:1079 SITECTL_CA={ca} SITECTL_CERT={cert} SITECTL_KEY={own}");
    let text = format!(
        "wrote the site to {}. What is left:\n  {}\n{}\n  {export}\n\
         Then copy the whole directory {} to another machine, where you will issue and renew certificates.\n\
         Delete {} on this one, and back up {UEFI_PASSWORD}.",
        dir.display(),
        steps.join("\n  "),
        store_profile(answers, keys),
        quoted(keys),
        key("ca.key")
    );
    steps.push(export);
    let [config, site_file, rules] = [CONFIG, SITE_FILE, RULES].map(|name| dir.join(name));
    let answer = json!({ "config": config, "site_file": site_file, "rules": rules, "pki": keys, "steps": steps });
    format.answer(&answer, |_| text.clone())
}

/// Stores the operator's connection, and returns the words that lead to the variables with the same effect.
fn store_profile(Answers { address, more, .. }: &Answers, keys: &Path) -> String {
    let profile = Profile {
        site: more.name.to_string(),
        // The controller's name may not be known to this machine's name servers yet.
        controller: format!("https://{address}:1079"),
        ca: Some(keys.join("ca.pem")),
        cert: Some(keys.join(format!("{}.pem", more.operator))),
        key: Some(keys.join(format!("{}.key", more.operator))),
        token_file: None,
    };
    match profile::store(&profile) {
        Stored::AsDefault(file) => {
            format!("sitectl now connects by the profile {}. Without that file, it needs:", file.display())
        }
        Stored::Named(file) => format!(
            "Your default profile is another site's. Choose {} with `export SITECTL_PROFILE={}`, or connect with:",
            file.display(),
            more.name
        ),
        Stored::No => "sitectl connects with:".to_owned(),
    }
}

/// The names and texts of the files, once the controller's own readers have accepted them.
fn files(answers: &Answers, state: &Path) -> Result<Vec<(String, String)>, Failure> {
    let (settings, site_file) = (texts::settings(answers, state), texts::site_file(answers));
    fleet::Config::parse(CONFIG, &settings).map_err(unfit)?;
    app::SiteFile::parse(SITE_FILE, &site_file).map_err(unfit)?;
    // BIOSes differ in the signs and the length that they take.
    let password = format!("Rg-{:.13}", uuid::Uuid::new_v4().simple().to_string().split_off(18));
    let mut files = vec![(CONFIG, settings), (SITE_FILE, site_file), (UEFI_PASSWORD, password + "\n")];
    if !answers.more.without_dpus {
        files.push(("dpu-agent.toml", texts::agent(answers)));
    }
    files.extend(answers.more.management_prefix.map(|_| (KEA_ACCESS.0, KEA_ACCESS.1.to_owned())));
    Ok(files.into_iter().map(|(name, text)| (name.to_owned(), text)).collect())
}

/// Secrets belong to whoever owns the state, which is the controller's user.
fn write(dir: &Path, state: &Path, keys: &Path, mut files: Vec<(String, String)>) -> io::Result<()> {
    let owner = fs::metadata(state)?;
    for name in OF_CONTROLLER.into_iter().filter(|_| dir.join("pki") != keys) {
        files.push((format!("pki/{name}"), fs::read_to_string(keys.join(name))?));
    }
    for (name, text) in files {
        let (path, is_secret) =
            (dir.join(&name), name.ends_with(".key") || [UEFI_PASSWORD, SITE_FILE].contains(&name.as_str()));
        path.parent().filter(|parent| !parent.exists()).map(make_directory).transpose()?;
        let file = fs::File::create(&path)?;
        file.set_permissions(Permissions::from_mode(if is_secret { 0o600 } else { 0o644 }))?;
        io::Write::write_all(&mut &file, text.as_bytes())?;
        if is_secret && file.metadata()?.uid() != owner.uid() {
            chown(&path, Some(owner.uid()), Some(owner.gid()))?;
        }
    }
    make_directory(&state.join("boot"))
}

/// The controller's user can read the directory, whatever the umask is.
fn make_directory(path: &Path) -> io::Result<()> {
    fs::create_dir_all(path)?;
    fs::set_permissions(path, Permissions::from_mode(0o755))
}
