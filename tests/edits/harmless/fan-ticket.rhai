// A fan that is critical for two minutes leaves a report for the repair desk, which goes when the fan is well.
source("fan-desk");
report("fan_ticket").with("host_merge").only("fan-desk");

fn fan_is_bad(h) {
    h.sensors.critical.any(|part| part.to_lower().contains("fan"))
}

any_state("fan_ticket")
    .within(["Ready", "Assigned/Ready"])
    .wait("Telling the repair desk of a fan")
        .when(|h| fan_is_bad(h) && h.sensors.critical_age.or(0) >= minutes(2) && h.fan_ticket.missing)
        .does("health.put_report", #{
            source: "fan-desk", probe: "FanSpeed", target: "", message: "Replace a fan", classifications: ["Hardware"]
        })
    .wait("The fan is well again").when(|h| !fan_is_bad(h) && !h.fan_ticket.missing)
        .does("health.remove_report", #{ source: "fan-desk" });
