//! `sitectl reservation` and `sitectl capacity`.

use proto::tenants::{
    CreateReservationRequest, RackCapacity, Reservation, ReservationRef, TenantRef, UpdateReservationRequest,
};

use crate::{
    connect::{Controller, heeded},
    failure::Failure,
    filter::TenantFilter,
    output::{Format, Listing, clock},
};

#[derive(clap::Subcommand)]
pub(crate) enum ReservationCommand {
    /// Keeps a number of hosts for a tenant; the instances that it has of this type count for it
    #[command(
        after_help = "Example:\n  sitectl reservation create cluster --tenant globex --type gpu-8 --count 4 --rack r2"
    )]
    Create {
        /// Its name
        name: String,
        /// The tenant
        #[arg(long)]
        tenant: String,
        /// How many hosts
        #[arg(long)]
        count: u32,
        /// The type of the hosts, if the site has several
        #[arg(long = "type", value_name = "TYPE")]
        instance_type: Option<String>,
        /// The rack of the hosts; any by default
        #[arg(long)]
        rack: Option<String>,
        /// Its end: a date in UTC, which is not included, or a time in RFC 3339
        #[arg(long, value_name = "TIME")]
        until: Option<String>,
    },
    /// Changes the count or the end of a reservation
    #[command(group = clap::ArgGroup::new("change").args(["count", "until", "no_end"]).required(true).multiple(true))]
    #[command(after_help = "Example:\n  sitectl reservation update cluster --count 6")]
    Update {
        /// Its name
        name: String,
        /// How many hosts
        #[arg(long)]
        count: Option<u32>,
        /// Its end: a date in UTC, which is not included, or a time in RFC 3339
        #[arg(long, value_name = "TIME", value_parser = clap::builder::NonEmptyStringValueParser::new())]
        until: Option<String>,
        /// Removes its end
        #[arg(long, conflicts_with = "until")]
        no_end: bool,
    },
    /// Lists reservations, with the hosts that cover each
    #[command(after_help = "Example:\n  sitectl reservation list --tenant globex")]
    List(TenantFilter),
    /// Shows one reservation
    #[command(after_help = "Example:\n  sitectl reservation show cluster")]
    Show {
        /// Its name
        name: String,
    },
    /// Ends a reservation; its tenant keeps the instances that it has
    #[command(after_help = "Example:\n  sitectl reservation delete cluster")]
    Delete {
        /// Its name
        name: String,
    },
}

pub(crate) async fn run(
    command: ReservationCommand,
    mut controller: Controller,
    format: Format,
) -> Result<String, Failure> {
    let failure = controller.failure();
    let site = &mut controller.site;
    let response = match command {
        ReservationCommand::Create { name, tenant, count, instance_type, rack, until } => {
            let request = CreateReservationRequest {
                name,
                tenant,
                count,
                r#type: instance_type.unwrap_or_default(),
                rack: rack.unwrap_or_default(),
                ends_at: until.unwrap_or_default(),
            };
            site.create_reservation(request).await
        }
        ReservationCommand::Update { name, count, until, no_end } => {
            let ends_at = if no_end { Some(String::new()) } else { until };
            site.update_reservation(UpdateReservationRequest { name, count, ends_at }).await
        }
        ReservationCommand::Show { name } => site.get_reservation(ReservationRef { name }).await,
        ReservationCommand::List(TenantFilter { tenant }) => {
            let request = TenantRef { tenant, ..Default::default() };
            let answer = site.list_reservations(request).await.map_err(failure)?.into_inner();
            return format.list(&answer, list(&answer.reservations));
        }
        ReservationCommand::Delete { name } => {
            site.delete_reservation(ReservationRef { name: name.clone() }).await.map_err(failure)?;
            return format.answer(&serde_json::json!({}), |_| format!("{name} is deleted"));
        }
    };
    let reservation = response.map(heeded).map_err(failure)?;
    format.answer(&reservation, |one| list(std::slice::from_ref(one)).table())
}

fn list(reservations: &[Reservation]) -> Listing {
    let row = |one: &Reservation| {
        [
            one.name.clone(),
            one.tenant.clone(),
            one.r#type.clone(),
            one.rack.clone(),
            one.count.to_string(),
            one.rented.to_string(),
            one.held.to_string(),
            one.coming.to_string(),
            one.missing.to_string(),
            one.state.clone(),
            if one.ends_at.is_empty() { String::new() } else { clock(&one.ends_at) },
        ]
    };
    let headers =
        ["RESERVATION", "TENANT", "TYPE", "RACK", "COUNT", "RENTED", "HELD", "COMING", "MISSING", "STATE", "UNTIL"];
    Listing::new(headers, reservations.iter().map(row).collect(), "no reservations")
}

/// Prints the site's hosts by type and rack. A table also has the sums of each type.
pub(crate) async fn capacity(mut controller: Controller, format: Format) -> Result<String, Failure> {
    let answer = controller.site.get_capacity(()).await.map_err(controller.failure())?.into_inner();
    let mut rows = Vec::new();
    for racks in answer.racks.chunk_by(|one, other| one.r#type == other.r#type) {
        rows.extend(racks.iter().map(|rack| capacity_row(&rack.rack, std::slice::from_ref(rack))));
        if racks.len() > 1 && format != Format::Csv {
            rows.push(capacity_row("(all)", racks));
        }
    }
    let headers = ["TYPE", "RACK", "HOSTS", "RENTED", "RESERVED", "FREE", "RELEASING", "BUSY", "OUT OF SERVICE"];
    format.list(&answer, Listing::new(headers, rows, "no hosts"))
}

/// Returns the sums of some racks of one type.
fn capacity_row(name: &str, racks: &[RackCapacity]) -> [String; 9] {
    let sum = |count: fn(&RackCapacity) -> u32| racks.iter().map(count).sum::<u32>().to_string();
    [
        racks.first().map(|rack| rack.r#type.clone()).unwrap_or_default(),
        name.to_owned(),
        sum(|rack| rack.hosts),
        sum(|rack| rack.rented),
        sum(|rack| rack.reserved),
        sum(|rack| rack.free),
        sum(|rack| rack.releasing),
        sum(|rack| rack.busy),
        sum(|rack| rack.out_of_service),
    ]
}
