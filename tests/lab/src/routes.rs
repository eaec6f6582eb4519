//! Keeps what the DPUs' routers knew when a result was wrong. Later steps restart them.

use std::fs;

use anyhow::Result;

use crate::{daemon::directory, frr, netns::run, topology::Machines};

/// Writes `routes-at-STEP.txt` into each DPU's directory.
pub(crate) fn save(machines: Machines, step: &str) -> Result<()> {
    for dpu in machines.dpus() {
        let node = dpu.name;
        let of_kernel = [("ip", "route show table all"), ("ip", "neighbour"), ("bridge", "fdb")]
            .map(|(program, words)| (words, run(&format!("{program} -n {node} {words}"), "")));
        let of_bgpd = ["show bgp summary", "show bgp l2vpn evpn", "show bgp vrf all ipv4"]
            .map(|command| (command, frr::ask_bgpd(node, command)));
        let mut text = String::new();
        for (question, answer) in of_kernel.into_iter().chain(of_bgpd) {
            text += &format!("# {question}\n{}\n", answer.unwrap_or_else(|error| format!("{error:#}")));
        }
        fs::write(directory(node).join(format!("routes-at-{step}.txt")), text)?;
    }
    Ok(())
}
