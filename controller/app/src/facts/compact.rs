//! Snapshots as they are stored for replay: without default values.

/// A snapshot as JSON without default values, as every transition stores one.
pub fn compact(snapshot: &rules::Snapshot) -> String {
    // All its keys are texts, so this cannot fail.
    serde_json::to_string(&snapshot.compact()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_compact_snapshot_reads_back_the_same() {
        let report = rules::HealthReport { source: "x".into(), ..Default::default() };
        let snapshot = rules::Snapshot {
            now: 9,
            state: rules::State { path: "Ready".into(), since: 5, ..Default::default() },
            bmc: rules::Bmc { power: rules::PowerState::Off.into(), ..Default::default() },
            dpus: vec![
                rules::Dpu { name: "dpu0".into(), primary: true, ..Default::default() },
                rules::Dpu {
                    health: rules::DpuHealth { agent: Some(report), ..Default::default() },
                    counters: [("a".to_owned(), 0)].into(),
                    ..Default::default()
                },
            ],
            ..Default::default()
        };
        let text = compact(&snapshot);
        assert_eq!(serde_json::from_str::<rules::Snapshot>(&text).unwrap(), snapshot);
        assert!(text.len() < 400, "{} bytes: {text}", text.len());
        assert_eq!(compact(&rules::Snapshot::default()), "{}");
    }
}
