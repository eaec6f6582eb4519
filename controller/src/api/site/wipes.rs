//! Wipe records on the wire.

use fleet::hardware::WipeRecord;
use proto::site;

pub(super) fn wipes_to_proto((records, next_page_token): (Vec<WipeRecord>, String)) -> site::Wipes {
    let to_proto = |WipeRecord { at, host, host_name, instance, tenant, outcome, cleaning, .. }| site::Wipe {
        at: at.to_string(),
        host: host_name,
        machine_id: host.to_string(),
        serial: outcome.disk.serial,
        model: outcome.disk.model,
        size_bytes: outcome.disk.size_bytes,
        result: outcome.result.to_string(),
        method: outcome.method,
        verified_samples: outcome.verified_samples,
        detail: outcome.detail,
        instance_id: instance,
        tenant,
        refused: outcome.refused,
        boot: cleaning.boot,
        tpm: cleaning.tpm,
    };
    site::Wipes { wipes: records.into_iter().map(to_proto).collect(), next_page_token }
}
