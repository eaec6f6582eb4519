//! Canaries of rule packs on the wire.

use app::rule_packs::{CanaryHost, CanaryProgress};
use proto::site;

use super::summary::time_text;

pub(super) fn canary_to_proto(progress: CanaryProgress) -> site::Canary {
    let CanaryProgress { stored, hosts, time_left, obstacle } = progress;
    let host = |host: CanaryHost| site::CanaryHost {
        name: host.name,
        state: host.state,
        moved: host.has_moved,
        trouble: host.trouble.unwrap_or_default(),
        trouble_seconds: host.troubled_for.as_secs(),
        tenant: host.tenant.unwrap_or_default(),
    };
    let end = stored.end.as_ref();
    site::Canary {
        hash: stored.hash,
        base: stored.base,
        status: end.map_or("running", |end| end.outcome.as_str()).to_owned(),
        selector: stored.plan.selector,
        selected_hosts: u32::try_from(stored.hosts.len()).unwrap_or(u32::MAX),
        seconds: stored.plan.duration.as_secs(),
        patience_seconds: stored.plan.patience.as_secs(),
        tolerated_percent: stored.plan.tolerated_percent,
        started_at: stored.started_at.to_string(),
        author: stored.author,
        message: stored.message,
        ended_at: time_text(end.map(|end| end.at)),
        ended_by: end.map(|end| end.author.clone()).unwrap_or_default(),
        end_reason: end.map(|end| end.reason.clone()).unwrap_or_default(),
        seconds_left: time_left.as_secs(),
        obstacle,
        hosts: hosts.into_iter().map(host).collect(),
    }
}
