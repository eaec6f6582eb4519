//! Kea does not store a client's vendor class, but it can choose the lease time by it. So the last digit of the time
//! stands for the kind of client. Pure.

use fleet::ClientKind;

/// The lease time for a kind of client, within ten seconds of the configured one.
pub(super) fn lease_time(configured: f64, kind: ClientKind) -> u64 {
    configured as u64 / 10 * 10 + digit(kind)
}

/// The kind of client that got this lease time.
pub(super) fn kind_of(lease_time: u64) -> ClientKind {
    ClientKind::ALL.into_iter().find(|kind| digit(*kind) == lease_time % 10).unwrap_or(ClientKind::Other)
}

fn digit(kind: ClientKind) -> u64 {
    match kind {
        ClientKind::Other => 0,
        ClientKind::HostBmc => 1,
        ClientKind::DpuBmc => 2,
        ClientKind::DpuOs => 3,
        ClientKind::NetworkBoot => 4,
    }
}
