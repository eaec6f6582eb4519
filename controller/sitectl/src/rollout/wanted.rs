//! Reads the files of a new fleet configuration.

use std::path::{Path, PathBuf};

use agent::render::Templates;
use app::SiteFile;
use data_encoding::HEXLOWER;
use proto::{
    BUILD_PART_BYTES, MAX_BUILD_PARTS,
    forge::{TemplateFile, TemplateSet},
    site::{AgentBuildPart, RolloutRequest},
};
use sha2::{Digest as _, Sha256};

use crate::failure::Failure;

/// What is not named stays as it is.
#[derive(clap::Args)]
#[group(required = true)]
pub(crate) struct WantedArgs {
    /// A site file, of which only `network` is used
    #[arg(long, value_name = "FILE")]
    site_file: Option<PathBuf>,
    /// A directory of templates, which replace the built-in ones of the same names
    #[arg(long, value_name = "DIR")]
    templates: Option<PathBuf>,
    /// Goes back to the agents' built-in templates
    #[arg(long, conflicts_with = "templates")]
    built_in_templates: bool,
    /// The program `dpu-agent`, built for the DPUs
    #[arg(long, value_name = "FILE")]
    agent: Option<PathBuf>,
    /// Goes back to the agent that is installed on each DPU
    #[arg(long, conflicts_with = "agent")]
    installed_agent: bool,
    /// Closes the site's own machines to tenants, and drops the walls that no machine needs
    #[arg(long)]
    walls: bool,
}

/// A request, with the program that it names.
pub(super) struct Wanted {
    pub(super) request: RolloutRequest,
    program: Vec<u8>,
}

impl WantedArgs {
    pub(super) fn read(&self) -> Result<Wanted, Failure> {
        let program = self.agent.as_deref().map(program).transpose()?;
        let sha256 = program.as_ref().map(|program| HEXLOWER.encode(&Sha256::digest(program)));
        let request = RolloutRequest {
            site_file: self.site_file.as_deref().map(network).transpose()?,
            templates: self
                .templates
                .as_deref()
                .map(templates)
                .transpose()?
                .or(self.built_in_templates.then(TemplateSet::default)),
            renew_walls: self.walls,
            agent_sha256: sha256.or(self.installed_agent.then(String::new)),
            ..RolloutRequest::default()
        };
        Ok(Wanted { request, program: program.unwrap_or_default() })
    }
}

impl Wanted {
    pub(super) fn build_parts(&self) -> impl Iterator<Item = AgentBuildPart> {
        let chunks = self.program.chunks(BUILD_PART_BYTES);
        let (sha256, parts) = (self.request.agent_sha256(), u32::try_from(chunks.len()).unwrap_or(u32::MAX));
        (0..).zip(chunks).map(move |(part, content)| AgentBuildPart {
            sha256: sha256.into(),
            part,
            parts,
            content: content.into(),
        })
    }
}

fn unreadable(path: &Path, error: impl std::fmt::Display) -> Failure {
    Failure::Usage(format!("cannot read {}: {error}", path.display()))
}

fn program(path: &Path) -> Result<Vec<u8>, Failure> {
    let most = u64::from(MAX_BUILD_PARTS) * BUILD_PART_BYTES as u64;
    let program = types::read_file(path, most).map_err(|error| unreadable(path, error))?;
    if program.starts_with(b"\x7fELF") || program.starts_with(b"#!") {
        return Ok(program);
    }
    Err(Failure::Usage(format!("{} is not a program: name `dpu-agent` itself, not its package", path.display())))
}

/// Those that differ from the built-in ones, so that a later agent's own take the place of the others.
fn templates(dir: &Path) -> Result<TemplateSet, Failure> {
    let mut files = Templates::files_of(dir).map_err(|fault| Failure::Usage(fault.to_string()))?;
    if files.is_empty() {
        return Err(Failure::Usage(format!("{} has no template, such as nvue/etv.nv.j2", dir.display())));
    }
    files.retain(|name, text| !Templates::shipped().any(|shipped| shipped == (name.as_str(), text.as_str())));
    Ok(TemplateSet { files: files.into_iter().map(|(name, text)| TemplateFile { name, text }).collect() })
}

/// The site file without its hosts and their passwords, if `network` can be cut out by its lines.
fn network(path: &Path) -> Result<String, Failure> {
    let text = types::read_document(path, 64 << 20).map_err(|error| unreadable(path, error))?;
    let read = |text: &str| SiteFile::parse_network_and_servers(&path.display().to_string(), text);
    let whole = read(&text).map_err(|error| Failure::Usage(error.to_string()))?;
    if let (None, _) = whole {
        return Err(Failure::Usage(format!("{} has no `network`", path.display())));
    }
    let mut lines = text.split_inclusive('\n').skip_while(|line| !line.starts_with("network"));
    let first = lines.next().unwrap_or_default();
    let part: String =
        [first].into_iter().chain(lines.take_while(|line| !line.starts_with(char::is_alphabetic))).collect();
    Ok(if read(&part).is_ok_and(|cut| cut == whole) { part } else { text })
}
