//! `sitectl claim`.

use proto::site::{CheckClaimsRequest, Claim, ClaimFindings, ListClaimsRequest};

use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, Listing},
};

#[derive(clap::Subcommand)]
pub(crate) enum ClaimCommand {
    /// Lists the owner of each prefix, address, VNI, route target and partition key
    #[command(after_help = "Example:\n  sitectl claim list 10.20.1.7")]
    List {
        /// Only the owners of this, such as 10.20.1.7, 10.20.0.0/16, 10002, 64512:200 or 0x100; also finds BMCs
        resource: Option<String>,
    },
    /// Names what has two owners, and the site's machines that tenants can reach; fails if there is any
    #[command(after_help = "Example:\n  sitectl claim check")]
    Check,
}

pub(crate) async fn run(command: ClaimCommand, mut controller: Controller, format: Format) -> Result<String, Failure> {
    let failure = controller.failure();
    match command {
        ClaimCommand::List { resource } => {
            let request = ListClaimsRequest { resource: resource.unwrap_or_default(), ..Default::default() };
            let answer = controller.site.list_claims(request).await.map_err(failure)?.into_inner();
            let row = |claim: &Claim| [claim.kind.clone(), claim.resource.clone(), claim.holder.clone()];
            let head = ["KIND", "RESOURCE", "HOLDER"];
            let names = answer.claims.iter().map(|claim| claim.resource.clone()).collect();
            format.list(&answer, Listing::new(head, answer.claims.iter().map(row).collect(), "no owner").named(names))
        }
        ClaimCommand::Check => {
            let answer = controller.site.check_claims(CheckClaimsRequest {}).await.map_err(failure)?.into_inner();
            let text = format.answer(&answer, describe)?;
            if answer.total == 0 { Ok(text) } else { Err(Failure::Found(text)) }
        }
    }
}

fn describe(found: &ClaimFindings) -> String {
    if found.total == 0 {
        return "nothing has two owners, and the settings close every known address of the site's machines".to_owned();
    }
    let mut lines = Vec::new();
    for finding in &found.findings {
        lines.push(types::printable(&finding.message));
        lines.push(format!("  {}", types::printable(&finding.remedy)));
    }
    let more = (found.total as usize).saturating_sub(found.findings.len());
    if more > 0 {
        lines.push(format!("and {more} more"));
    }
    lines.join("\n")
}
