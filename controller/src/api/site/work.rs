//! Work orders on the wire.

use std::sync::Arc;

use app::{
    act::JournalEntry,
    ops::{DetailedError, Page, WorkDetails, names_segments, reportable_facts},
};
use bmc::Access as Bmc;
use fleet::{Dpu, Host, HostRecord, Instance, WorkOrder, network::changing_links};
use proto::{MachineId, site};
use rules::Argument;
use types::Timestamp;

use super::summary::time_text;

pub(super) fn work_to_proto(WorkDetails { order, host, dpus, instance }: WorkDetails) -> site::WorkOrder {
    order_to_proto(&order, &host, &dpus, instance.as_ref(), Timestamp::now())
}

/// The requested page of open orders, the oldest first.
pub(super) fn work_page(
    orders: &[(WorkOrder, Arc<HostRecord>)],
    request: &site::ListWorkRequest,
) -> Result<site::ListWorkResponse, DetailedError> {
    let (page, now) = (Page::new("work-orders", &request.page_token, request.page_size), Timestamp::now());
    let (orders, next_page_token) =
        page.pick(orders, |(order, _)| (order.line.intended_at.micros(), order.line.number, order.host.to_string()))?;
    let orders = orders.into_iter().map(|(order, record)| work_of_record(order, record, now)).collect();
    Ok(site::ListWorkResponse { orders, next_page_token })
}

/// The open orders of a host.
pub(super) fn work_of_host(record: &HostRecord) -> Vec<site::WorkOrder> {
    let now = Timestamp::now();
    record.work.iter().map(|order| work_of_record(order, record, now)).collect()
}

/// An order with the names in its host's record.
pub(super) fn work_of_record(order: &WorkOrder, record: &HostRecord, now: Timestamp) -> site::WorkOrder {
    order_to_proto(order, &record.host, &record.dpus, record.instance.as_ref(), now)
}

fn order_to_proto(
    order: &WorkOrder,
    host: &Host,
    dpus: &[Dpu],
    instance: Option<&Instance>,
    now: Timestamp,
) -> site::WorkOrder {
    let entry = JournalEntry::of(&order.line);
    let is_open = |dpu: &&Dpu| entry.dpus.iter().any(|id| id == dpu.id.as_str() && !entry.is_done_for(id));
    let machine = |name: &str, id: &MachineId, mac: &str, bmc: &Bmc| site::WorkMachine {
        name: name.to_owned(),
        machine_id: id.to_string(),
        mac: mac.to_owned(),
        bmc_url: bmc.url.clone(),
        bmc_mac: bmc.mac.clone(),
        oob_macs: Vec::new(),
        serial: bmc.serial.clone(),
    };
    let of_dpus = dpus.iter().map(|dpu| machine(&dpu.name, &dpu.id, &dpu.oob_mac, &dpu.bmc));
    let status = match order.end {
        Some(end) => end.result.to_string(),
        None if order.holder(now).is_some() => "taken".to_owned(),
        None => "offered".to_owned(),
    };
    let lease = order.lease.as_ref();
    let links = instance.filter(|_| names_segments(order)).map(|instance| changing_links(host, instance));
    let host_machine = site::WorkMachine {
        oob_macs: host.oob_macs.clone().unwrap_or_default(),
        ..machine(&host.name, &host.id, &host.mac, &host.bmc)
    };
    site::WorkOrder {
        id: order.id.to_string(),
        action: order.line.name.clone(),
        arguments: entry.args.iter().map(|(name, value)| (name.to_string(), argument(value))).collect(),
        host: host.name.clone(),
        dpus: dpus.iter().filter(is_open).map(|dpu| dpu.name.clone()).collect(),
        machines: std::iter::once(host_machine).chain(of_dpus).collect(),
        status,
        offered_at: order.line.intended_at.to_string(),
        deadline: order.deadline().to_string(),
        lease: lease.map_or(0, |lease| lease.number),
        holder: lease.map(|lease| lease.holder.clone()).unwrap_or_default(),
        lease_until: time_text(lease.map(|lease| lease.until)),
        progress: order.progress.clone(),
        ended_at: time_text(order.end.map(|end| end.at)),
        reason: order.line.error.clone(),
        segments: links.iter().flatten().map(ToString::to_string).collect(),
        tells: reportable_facts(order).into_iter().map(str::to_owned).collect(),
    }
}

fn argument(value: &Argument) -> site::WorkArgument {
    use site::work_argument::Value;
    site::WorkArgument {
        value: Some(match value {
            Argument::Bool(flag) => Value::Flag(*flag),
            Argument::Int(number) => Value::Number(*number),
            Argument::Text(text) => Value::Text(text.to_string()),
            Argument::Texts(texts) => {
                Value::Texts(site::WorkTexts { texts: texts.iter().map(Arc::as_ref).map(str::to_owned).collect() })
            }
        }),
    }
}
