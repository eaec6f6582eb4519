//! `sitectl pki`: the certificates of a new site. It only works on files, so it needs no controller.

mod authority;
mod renew;
mod subject;

use std::path::{Path, PathBuf};

use self::{authority::Authority, subject::Subject};
use crate::{
    failure::Failure,
    output::{Format, clock},
};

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
    #[command(after_help = "Example:\n  sitectl pki init oslo-1 --dir pki")]
    Init {
        /// Name of the site, for the names of the CAs
        site: String,
    },
    /// Issues a certificate and its key
    Issue {
        /// Validity in days [default: 365, for machines 30]
        #[arg(long, global = true, value_parser = clap::value_parser!(u16).range(1..=3650))]
        days: Option<u16>,
        /// Replace the certificate and key of the same name
        #[arg(long, global = true)]
        replace: bool,
        #[command(subcommand)]
        subject: Subject,
    },
    /// Replaces a certificate and its key with new ones for the same names; a CA keeps its key
    #[command(after_help = "Example:\n  sitectl pki renew controller")]
    Renew {
        /// `controller`, the name of a person or service, a machine id, `ca` or `dpu-ca`
        name: String,
        /// Validity in days [default: 365, for machines 30, for CAs 3650]
        #[arg(long, value_parser = clap::value_parser!(u16).range(1..=3650))]
        days: Option<u16>,
    },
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
                    "{}  signs the controller, operators and services; keep {} off the controller, in a copy of the whole directory\n\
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
        PkiCommand::Renew { name, days } if authority::is_ca(&name) => {
            format.answer(&authority::extend(&dir, &name, days)?, |issued| {
                format!(
                    "# valid until {}\n# copy {} and {} over their former versions; all certificates stay valid",
                    clock(&issued.until),
                    issued.certificate.display(),
                    dir.join("clients.pem").display()
                )
            })
        }
        PkiCommand::Renew { name, days } => issue(&dir, &renew::subject_of(&dir, &name)?, days, true, format),
    }
}

/// Creates a site's CAs, and the certificates of its controller and its first operator.
pub(crate) fn create_site(dir: &Path, site: &str, addresses: Vec<String>, operator: &str) -> Result<(), Failure> {
    authority::create(dir, site)?;
    let subjects = [Subject::Controller { addresses }, Subject::Operator { name: operator.to_owned() }];
    subjects.iter().try_for_each(|subject| issue(dir, subject, None, false, Format::Json).map(drop))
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
