//! Evidence that the machines of a host in decommissioning no longer get addresses by DHCP.

use std::collections::BTreeMap;

use fleet::{ActionStatus, EventKind, HostRecord};
use store::Tx;
use types::Timestamp;

use crate::{
    act,
    facts::pending_macs,
    findings::{DHCP_REPORTS, DhcpReport, DhcpReports},
    ops::error::OpError,
};

/// Records that DHCP was refused to a MAC, as decommissioning requires; for a certain work order, if `request` names
/// one.
pub(in crate::ops) async fn record_dhcp_suppressed(
    tx: &mut Tx,
    record: &HostRecord,
    arguments: &BTreeMap<String, String>,
    now: Timestamp,
) -> Result<(), OpError> {
    if let Some(request) = arguments.get("request") {
        let order = tx.find_work(request).await?;
        if order.host != record.host.id || !act::is_latest_suppression(record, &order.line) {
            let error =
                format!("order {} does not ask for addresses of {} to be refused now", order.id, record.host.name);
            return Err(OpError::FailedPrecondition(error));
        }
        let mac = mac_of(arguments);
        let mut bmcs = std::iter::once(&record.host.bmc).chain(record.dpus.iter().map(|dpu| &dpu.bmc));
        if bmcs.any(|bmc| bmc.mac.eq_ignore_ascii_case(&mac)) != (order.line.name == act::SUPPRESS_BMC_DHCP) {
            return Err(OpError::InvalidArgument(format!(
                "`{}` is not for MAC `{}`",
                order.line.name,
                mac.escape_default()
            )));
        }
    }
    record_mac(tx, record, arguments, DhcpReport::Refused(now.micros()), now).await.map(drop)
}

/// Records an operator's statement that a MAC of a host in decommissioning never uses DHCP. The journal keeps who made
/// it, and why.
pub(in crate::ops) async fn record_dhcp_unused(
    tx: &mut Tx,
    record: &HostRecord,
    arguments: &BTreeMap<String, String>,
    now: Timestamp,
) -> Result<(), OpError> {
    let text = |name: &str| arguments.get(name).cloned().unwrap_or_default();
    let (reason, by) = (text("reason"), text("by"));
    let statement = format!("{reason} ({by})");
    let mac = record_mac(tx, record, arguments, DhcpReport::Unused { reason, by }, now).await?;
    let (oob, bmc) = pending_macs(record);
    if !oob.iter().chain(&bmc).any(|pending| pending.eq_ignore_ascii_case(&mac)) {
        let [oob, bmc] = [oob, bmc].map(|macs| if macs.is_empty() { "none".to_owned() } else { macs.join(", ") });
        return Err(OpError::FailedPrecondition(format!(
            "{} does not wait for MAC {mac}; pending out-of-band MACs: {oob}; pending BMC MACs: {bmc}",
            record.host.name
        )));
    }
    let (host, version, kind) = (&record.host.id, record.life.version, EventKind::DhcpUnused.to_string());
    let number = tx.intend_action(host, version, &kind, &mac, &serde_json::json!({}), now).await;
    tx.finish_action(host, number?, ActionStatus::Done, &statement, now).await.map_err(OpError::Store)
}

/// The argument `mac`, spelled as MACs are stored if it is one.
fn mac_of(arguments: &BTreeMap<String, String>) -> String {
    let text = arguments.get("mac").map(String::as_str).unwrap_or_default();
    text.parse::<types::MacAddress>().map_or_else(|_| text.to_owned(), |mac| mac.to_string())
}

/// Stores a report about one of the host's MACs. Returns the MAC.
pub(super) async fn record_mac(
    tx: &mut Tx,
    record: &HostRecord,
    arguments: &BTreeMap<String, String>,
    report: DhcpReport,
    now: Timestamp,
) -> Result<String, OpError> {
    let host = &record.host;
    let mac = mac_of(arguments);
    let of_dpus = record.dpus.iter().flat_map(|dpu| [&dpu.oob_mac, &dpu.bmc.mac]);
    let mut known = of_dpus.chain([&host.mac, &host.bmc.mac]).chain(host.oob_macs.iter().flatten());
    if mac.is_empty() || !known.any(|known| known.eq_ignore_ascii_case(&mac)) {
        return Err(OpError::InvalidArgument(format!("{} has no MAC address `{}`", host.name, mac.escape_default())));
    }
    if !record.actions.iter().any(|line| act::is_suppression(&line.name)) {
        let error = format!("{} does not leave management: nobody waits for its addresses to end", record.host.name);
        return Err(OpError::FailedPrecondition(error));
    }
    let mut reports = DHCP_REPORTS.read(record)?.map(|stored| stored.value.by_mac()).unwrap_or_default();
    reports.insert(mac.clone(), report);
    tx.put_finding(&host.id, &DHCP_REPORTS.finding(&DhcpReports::ByMac(reports), now)).await?;
    Ok(mac)
}
