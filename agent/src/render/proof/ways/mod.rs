//! Proves that a rendered NVUE configuration gives the host each way that the site permits.
//!
//! What has to hold follows from the controller's response, never from the built-in templates, so templates may name and
//! order things as they like. Where the proof does not understand a rule, it assumes the worse: such a permit passes
//! nothing, and such a deny stops all that it might.
//!
//! `ports` follows a packet to its gateway, `filters` through the access lists, `underlay` to the switches and other
//! DPUs, and `vpc_routes` follows the routes there and back.

mod filters;
mod losses;
mod ports;
mod route_policy;
mod session;
mod underlay;
mod vpc_routes;

use self::losses::Losses;
use super::routes::AllowedVrf;
use crate::{
    lint::Node,
    render::{
        Environment,
        config::{NetworkConfig, Underlay},
    },
};

/// Returns one line for each way that the rendering of a configuration loses.
pub(super) fn lost(root: &Node, config: &NetworkConfig, environment: &Environment, vrfs: &[AllowedVrf]) -> Vec<String> {
    let mut losses = Losses::new(root);
    let uplinks = environment.uplinks();
    ports::check(&mut losses, config, environment);
    filters::check(&mut losses, config, environment);
    underlay::reaches_switches(&mut losses, &config.underlay, &uplinks);
    underlay::reaches_other_dpus(&mut losses, config, &uplinks);
    vpc_routes::check(&mut losses, config, &uplinks, vrfs);
    losses.into_lines()
}

/// Returns what an isolated DPU loses of its own way to the site.
pub(super) fn lost_in_isolation(root: &Node, underlay: &Underlay, environment: &Environment) -> Vec<String> {
    let mut losses = Losses::new(root);
    underlay::reaches_switches(&mut losses, underlay, &environment.uplinks());
    losses.into_lines()
}
