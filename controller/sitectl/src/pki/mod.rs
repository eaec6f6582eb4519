//! `sitectl pki`: the certificates of a new site. It only works on files, so it needs no controller.

mod authority;
mod renew;

use std::path::{Path, PathBuf};

use proto::MachineId;
use rcgen::{CertificateParams, DnType, ExtendedKeyUsagePurpose, SanType};
use serde::Serialize;
use types::Timestamp;

use crate::{
    failure::Failure,
    output::{Format, clock},
};
use authority::Authority;

#[derive(clap::Args)]
pub(crate) struct PkiArgs {
    /// Directory of the certificates and keys
    #[arg(long, global = true, default_value = "pki")]
    dir: PathBuf,
    #[command(subcommand)]
    command: PkiCommand,
}

#[derive(clap::Subcommand)]
enum PkiCommand {
    /// Creates the CAs of a site: one for machines, one for everybody else
    Init {
        /// Name of the site, for the names of the CAs
        site: String,
    },
    /// Issues a certificate and its key
    Issue {
        /// How long it is valid [default: 365, for machines 30]
        #[arg(long, global = true, value_parser = clap::value_parser!(u16).range(1..=3650))]
        days: Option<u16>,
        /// Replace the certificate and key of the same name
        #[arg(long, global = true)]
        replace: bool,
        #[command(subcommand)]
        subject: Subject,
    },
    /// Replaces a certificate and its key with new ones for the same names
    Renew {
        /// `controller`, the name of a person or service, or a machine id
        name: String,
        /// How long it is valid [default: 365, for machines 30]
        #[arg(long, value_parser = clap::value_parser!(u16).range(1..=3650))]
        days: Option<u16>,
    },
}

#[derive(clap::Subcommand)]
enum Subject {
    /// For the controller
    Controller {
        /// Names and IP addresses at which clients reach it
        #[arg(required = true)]
        addresses: Vec<String>,
    },
    /// For a person who may do everything
    Operator {
        /// Name of the person
        name: String,
    },
    /// For a service; the controller's `[access]` says what its unit may do
    Service {
        /// Name of the service
        name: String,
        /// Organisational unit: `tenants`, `observers`, or one of `[access.services]`
        #[arg(long)]
        unit: String,
    },
    /// For a DPU or host
    Machine {
        /// Its machine id
        id: MachineId,
        /// URI by which the controller knows machines, if its `access.machines` is not the default
        #[arg(long, value_name = "PATTERN")]
        uri: Option<String>,
    },
}

/// A certificate with its key, and for how long it is valid.
#[derive(Serialize)]
struct Issued {
    certificate: PathBuf,
    key: PathBuf,
    /// RFC 3339.
    until: String,
}

pub(crate) fn run(args: PkiArgs, format: Format) -> Result<String, Failure> {
    let PkiArgs { dir, command } = args;
    // So that the settings that it prints are right wherever they are used.
    let dir = std::path::absolute(&dir).map_err(|fault| Failure::Usage(format!("--dir {}: {fault}", dir.display())))?;
    match command {
        PkiCommand::Init { site } => {
            authority::create(&dir, &site)?;
            let at = |name: &str| dir.join(name);
            let files = [at("ca.pem"), at("ca.key"), at("dpu-ca.pem"), at("dpu-ca.key"), at("clients.pem")];
            format.answer(&files, |[ca, ca_key, dpu_ca, _, clients]| {
                format!(
                    "{}  signs the controller, operators and services; keep {} off the controller\n\
                     {}  signs DPUs and hosts; the controller renews their certificates with it and its key\n\
                     {}  both, for the controller's tls.client_ca",
                    ca.display(),
                    ca_key.display(),
                    dpu_ca.display(),
                    clients.display()
                )
            })
        }
        PkiCommand::Issue { days, replace, subject } => issue(&dir, &subject, days, replace, format),
        PkiCommand::Renew { name, days } => issue(&dir, &renew::subject_of(&dir, &name)?, days, true, format),
    }
}

fn issue(dir: &Path, subject: &Subject, days: Option<u16>, replace: bool, format: Format) -> Result<String, Failure> {
    let (authority, usual_days) = match subject {
        Subject::Machine { .. } => (Authority::of_machines(dir)?, 30),
        _ => (Authority::of_site(dir)?, 365),
    };
    let until = authority::in_days(days.unwrap_or(usual_days));
    let issued = authority.issue(dir, subject.file_name(), &subject.params(until)?, until, replace)?;
    format
        .answer(&issued, |issued| format!("# valid until {}\n{}", clock(&issued.until), subject.settings(issued, dir)))
}

impl Subject {
    /// Name of its files, without the ending.
    fn file_name(&self) -> &str {
        match self {
            Self::Controller { .. } => "controller",
            Self::Operator { name } | Self::Service { name, .. } => name,
            Self::Machine { id, .. } => id.as_str(),
        }
    }

    fn params(&self, until: Timestamp) -> Result<CertificateParams, Failure> {
        let usage = match self {
            Self::Controller { .. } => ExtendedKeyUsagePurpose::ServerAuth,
            _ => ExtendedKeyUsagePurpose::ClientAuth,
        };
        let mut params = app::leaf_certificate(self.file_name(), usage, Timestamp::now(), until);
        let unit = match self {
            Self::Controller { addresses } => {
                let named = CertificateParams::new(addresses.clone());
                let named = named.map_err(|fault| Failure::Usage(format!("{}: {fault}", addresses.join(" "))))?;
                params.subject_alt_names = named.subject_alt_names;
                None
            }
            Self::Operator { .. } => Some("operators"),
            Self::Service { unit, .. } => Some(unit.as_str()),
            Self::Machine { id, uri } => {
                let default = fleet::Access::default().machines.into_iter().next();
                let pattern = uri.clone().or(default).unwrap_or_default();
                let name = pattern.replace("{machine_id}", id.as_str());
                if name == pattern || !name.contains("://") {
                    return Err(Failure::Usage(format!("--uri {pattern}: is no URI with {{machine_id}}")));
                }
                let name = name.try_into().map_err(|fault| Failure::Usage(format!("--uri {pattern}: {fault}")))?;
                params.subject_alt_names = vec![SanType::URI(name)];
                None
            }
        };
        if let Some(unit) = unit {
            params.distinguished_name.push(DnType::OrganizationalUnitName, unit);
        }
        Ok(params)
    }

    /// What its owner configures.
    fn settings(&self, issued: &Issued, dir: &Path) -> String {
        let (cert, key) = (issued.certificate.display(), issued.key.display());
        let (ca, dir) = (dir.join("ca.pem"), dir.display());
        let ca = ca.display();
        match self {
            Self::Controller { .. } => format!(
                "# in the controller's configuration:\n\
                 [tls]\ncert = \"{cert}\"\nkey = \"{key}\"\nclient_ca = \"{dir}/clients.pem\"\n\n\
                 [issuer]\ncert = \"{dir}/dpu-ca.pem\"\nkey = \"{dir}/dpu-ca.key\""
            ),
            Self::Operator { .. } => {
                format!("export SITECTL_CA={ca} SITECTL_CERT={cert} SITECTL_KEY={key}")
            }
            Self::Service { .. } | Self::Machine { .. } => {
                format!("[tls]\nca = \"{ca}\"\ncert = \"{cert}\"\nkey = \"{key}\"")
            }
        }
    }
}
