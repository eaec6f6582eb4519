// A failed host with a dying drive may be decommissioned on request, though what failed can be the wipe of its tenant's data.
any_state("rma")
    .within("Failed")
    .go("Decommissioning/SuppressingSiteExplorer")
        .when(|h| h.requests.decommission && !h.instance.present && h.failure.age.or(0) >= minutes(10))
        .when(|h| h.sensors.critical.any(|part| part.starts_with("drive ")))
        .does("db.clear_decommission_request")
        .clears_failure();
