// Bill of materials: does the hardware match the host's SKU? If the site does not check this, hosts pass every state.
// The controller compares hosts with the SKUs of the site file. If that has none, a service gets work orders.

state("BomValidating/UpdatingInventory")
    .sla(minutes(5))
    // The rules of release 561a43b1 send a new host here after its wipe.
    .go("HostInit/UefiSetup/SetUefiPassword").when(|h| h.host.discovered_since_state_change && is_first_wipe(h))
    .go("BomValidating/VerifyingSku").when(|h| inventory_has_sku(h))
    .go("BomValidating/MatchingSku").when(|h| h.host.discovered_since_state_change)
    .steps("recovery_reboots")
    .wait("Waiting for the discovery image to report the inventory");

state("BomValidating/MatchingSku")
    .sla(minutes(5))
    .go("BomValidating/VerifyingSku").when(|h| h.site.bom_validation && h.validation.sku_assigned)
    .go("BomValidating/VerifyingSku").when(|h| h.site.bom_validation && h.validation.sku_match_found)
        .does("db.assign_sku")
    .go("BomValidating/WaitingForSkuAssignment").when(|h| h.site.bom_validation && !h.site.bom_ignore_unassigned)
        .does("health.sku_report", sku_alert("No SKU is assigned to the host and none matches it"))
    .steps("inventory_is_good");

state("BomValidating/VerifyingSku")
    .sla(minutes(5))
    .go("BomValidating/MatchingSku").when(|h| h.site.bom_validation && !h.validation.sku_assigned)
    .go("BomValidating/SkuMissing").when(|h| h.site.bom_validation && !h.validation.sku_exists)
        .does("health.sku_report", sku_alert("The SKU that is assigned to the host is not defined"))
    .go("BomValidating/SkuVerificationFailed").when(|h| h.site.bom_validation && sku_differs(h))
        .does("health.sku_report", sku_alert("The host is not built as its SKU says"))
    .steps("inventory_is_good");

state("BomValidating/SkuVerificationFailed")
    .no_sla()
    .go("BomValidating/WaitingForSkuAssignment").when(|h| !h.site.bom_validation || !h.validation.sku_assigned)
    .go("BomValidating/UpdatingInventory").when(|h| h.validation.verify_requested_since_state_change)
        .does("db.clear_request", #{ kind: "bom_validation" })
    .go("BomValidating/UpdatingInventory").when(|h| h.hardware.skus_in_site_file && h.validation.sku_differences == 0)
    .wait("The host is not built as its SKU says, an operator is needed");

state("BomValidating/WaitingForSkuAssignment")
    .no_sla()
    .go("BomValidating/UpdatingInventory").when(|h| h.site.bom_validation && h.validation.sku_assigned)
    .go("BomValidating/UpdatingInventory").when(|h| h.site.bom_validation && h.validation.sku_match_found)
        .does("db.assign_sku")
    .wait("Searching for a SKU that matches the host")
        .when(|h| h.site.bom_validation && !h.hardware.skus_in_site_file && sku_search_due(h))
        .does("sku.find_match")
    .wait("No SKU is assigned to the host").when(|h| h.site.bom_validation)
    .steps("inventory_is_good");

state("BomValidating/SkuMissing")
    .sla(minutes(5))
    .go("BomValidating/WaitingForSkuAssignment").when(|h| !h.site.bom_validation || !h.validation.sku_assigned)
    .go("BomValidating/UpdatingInventory").when(|h| h.validation.sku_exists)
    .wait("Making a SKU of the host's inventory")
        .when(|h| !h.hardware.skus_in_site_file && sku_generation_due(h))
        .does("sku.generate")
    .wait("The SKU that is assigned to the host is not defined");

// Continues with validation, or ends initialization. A host that was restarted on the way here has to report that boot
// first; one whose inventory has just arrived has already done so.
steps("inventory_is_good")
    .go("Validation/RebootHost").when(|h| h.site.machine_validation && h.note("validation_context") != "")
        .does("health.clear_sku_report", #{ source: "SkuValidation" })
    .go("HostInit/Discovered").when(|h| h.note("validation_context") == "ingestion")
        .does("health.clear_sku_report", #{ source: "SkuValidation" })
    .go("HostInit/Discovered")
        .does("health.clear_sku_report", #{ source: "SkuValidation" })
        .note("skip_reboot_wait", "yes");

fn inventory_has_sku(h) {
    h.host.discovered_since_state_change && h.site.bom_validation && h.validation.sku_assigned
}

fn sku_differs(h) {
    h.validation.sku_differences > 0 && !h.site.bom_allow_on_failure
}

fn sku_search_due(h) {
    h.action_age("sku.find_match").or(timeout("sku_match_interval")) >= timeout("sku_match_interval")
}

fn sku_generation_due(h) {
    h.action_age("sku.generate").or(timeout("sku_match_interval")) >= timeout("sku_match_interval")
}

fn sku_alert(message) {
    #{
        source: "SkuValidation",
        probe: "SkuValidation",
        target: "",
        message: message,
        classifications: ["PreventAllocations"]
    }
}
