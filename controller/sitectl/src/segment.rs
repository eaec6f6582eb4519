//! `sitectl segment`.

use proto::site::{CreateSegmentRequest, DeleteSegmentRequest, ListVpcsRequest, Segment};
use serde::Serialize;

use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, table},
};

#[derive(clap::Subcommand)]
pub(crate) enum SegmentCommand {
    /// Adds a layer-2 segment to a VPC
    Create {
        /// Name of the segment, unique in the VPC
        name: String,
        /// Id or name of the VPC
        #[arg(long)]
        vpc: String,
        /// Prefix in CIDR notation: IPv4, IPv6, or one of each
        #[arg(long = "prefix", value_name = "CIDR", required = true)]
        prefixes: Vec<String>,
    },
    /// Lists the segments that were added to VPCs
    List,
    /// Deletes a segment that no instance uses; repeat it if DPUs have to confirm that first
    Delete {
        /// Id or name
        segment: String,
        /// Id or name of the VPC
        #[arg(long)]
        vpc: String,
    },
}

#[derive(Serialize)]
struct SegmentRow {
    vpc: String,
    #[serde(flatten)]
    segment: Segment,
}

pub(crate) async fn run(
    command: SegmentCommand,
    mut controller: Controller,
    format: Format,
) -> Result<String, Failure> {
    let failure = controller.failure();
    let site = &mut controller.site;
    match command {
        SegmentCommand::Create { name, vpc, prefixes } => {
            let request = CreateSegmentRequest { vpc: vpc.clone(), name, prefixes };
            let segment = site.create_segment(request).await.map_err(failure)?.into_inner();
            format.answer(&SegmentRow { vpc, segment }, |line| list(std::slice::from_ref(line)))
        }
        SegmentCommand::List => {
            let mut lines = Vec::new();
            for vpc in site.list_vpcs(ListVpcsRequest::default()).await.map_err(failure)?.into_inner().vpcs {
                lines.extend(vpc.segments.into_iter().map(|segment| SegmentRow { vpc: vpc.name.clone(), segment }));
            }
            format.answer(&lines, |lines| list(lines))
        }
        SegmentCommand::Delete { segment, vpc } => {
            let request = DeleteSegmentRequest { vpc, segment: segment.clone() };
            match site.delete_segment(request).await.map_err(failure)?.into_inner().held.as_str() {
                "" => format.answer(&serde_json::json!({}), |_| format!("{segment} is deleted")),
                why => Err(Failure::Refused(format!("{segment} is out of use, but held: {why}; repeat this later"))),
            }
        }
    }
}

fn list(lines: &[SegmentRow]) -> String {
    let row = |SegmentRow { vpc, segment }: &SegmentRow| {
        let Segment { id, name, prefixes, vni, deleted } = segment;
        let state = if *deleted { "deleted, held" } else { "ready" };
        [name.clone(), vpc.clone(), vni.to_string(), prefixes.join(" "), state.to_owned(), id.clone()]
    };
    table(["SEGMENT", "VPC", "VNI", "PREFIXES", "STATE", "ID"], lines.iter().map(row).collect(), "no segments")
}
