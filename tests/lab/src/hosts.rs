//! The hosts' addresses: they take their leases, and probes are aimed at what they got.

use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    time::Duration,
};

use anyhow::{Context as _, Result, bail};
use ipnet::Ipv4Net;

use crate::{
    hbn::Hbn,
    model::{gateway_mac, router_mac},
    netns::{STATE, inside, ip, run},
    packet::{Recipe, Wrapping},
    probe::Shot,
    sandbox::write_script,
    scenario::{Kind, Probe, Tunnel},
    topology::{Dpu, Port, SERVERS},
    wait::until,
};

/// Empties the neighbour caches at both ends of a probe, so that neighbour discovery has to pass the present filters.
pub(crate) fn forget_neighbors(shot: &Shot) -> Result<()> {
    for node in [shot.sender, shot.receiver] {
        // `ip` gives up if the cache is not empty after ten rounds, and other traffic can refill it that fast.
        until(Duration::from_millis(100), || match ip(node, &["neighbor flush all".into()]) {
            Ok(()) => Ok(Vec::new()),
            Err(error) => Ok(vec![format!("{error:#}")]),
        })?;
    }
    Ok(())
}

/// An address of a port.
#[derive(Debug, Clone, Copy)]
struct Address {
    own: IpAddr,
    gateway: IpAddr,
}

/// Who has which address.
pub(crate) struct Hosts {
    kind: Kind,
    loopbacks: BTreeMap<String, Ipv4Addr>,
    /// By port, and whether it is IPv6.
    addresses: BTreeMap<(&'static str, bool), Address>,
}

impl Hosts {
    pub(crate) fn new(kind: Kind, loopbacks: BTreeMap<String, Ipv4Addr>) -> Result<Self> {
        let script = format!("{STATE}/lease");
        write_script(script.as_ref(), "#!/bin/sh\n[ \"$1\" != bound ] || echo \"$ip/$mask $router\"\n")?;
        Ok(Self { kind, loopbacks, addresses: BTreeMap::new() })
    }

    /// Makes a port drop its addresses and take a lease. `None` if no server answers.
    pub(crate) fn lease(&mut self, port: Port) -> Result<Option<Ipv4Addr>> {
        ip(port.name, &["address flush dev eth0 scope global".into(), "route flush default".into()])?;
        self.addresses.retain(|(name, _), _| *name != port.name);
        let client = format!("udhcpc -f -q -n -t 2 -T 1 -i eth0 -s {STATE}/lease");
        let mut told = String::new();
        let asked = until(Duration::ZERO, || {
            told = inside(port.name, || run(&client, "")).unwrap_or_default();
            Ok(Vec::from_iter(told.is_empty().then(|| "no lease".into())))
        });
        if asked.is_err() {
            return Ok(None);
        }
        let (net, gateway) = told.trim().split_once(' ').with_context(|| format!("a lease without router: {told}"))?;
        let (net, gateway): (Ipv4Net, IpAddr) = (net.parse()?, gateway.parse()?);
        ip(port.name, &[format!("address add {net} dev eth0"), format!("route add default via {gateway}")])?;
        self.addresses.insert((port.name, false), Address { own: net.addr().into(), gateway });
        Ok(Some(net.addr()))
    }

    /// Gives a port its IPv6 address: in a /64 whose first address is the gateway, or on a routed link of two.
    pub(crate) fn set_ipv6(&mut self, port: Port, own: Ipv6Addr) -> Result<()> {
        let (length, gateway) = match self.kind {
            Kind::Bridged => (64, Ipv6Addr::from_bits(own.to_bits() >> 64 << 64 | 1)),
            Kind::Routed => (127, Ipv6Addr::from_bits(own.to_bits() ^ 1)),
        };
        ip(port.name, &[format!("address add {own}/{length} dev eth0"), format!("route replace ::/0 via {gateway}")])?;
        self.addresses.insert((port.name, true), Address { own: own.into(), gateway: gateway.into() });
        Ok(())
    }

    /// Each port with its addresses, for people.
    pub(crate) fn list(&self) -> Vec<String> {
        self.addresses.iter().map(|((name, _), address)| format!("{name} {}", address.own)).collect()
    }

    /// Returns the IPv4 gateway of a port's lease.
    pub(crate) fn gateway(&self, port: Port) -> Result<IpAddr> {
        Ok(self.address(port, false)?.gateway)
    }

    fn address(&self, port: Port, ipv6: bool) -> Result<Address> {
        self.addresses.get(&(port.name, ipv6)).copied().with_context(|| format!("{} has no address", port.name))
    }

    fn loopback(&self, dpu: Dpu) -> Result<IpAddr> {
        Ok((*self.loopbacks.get(dpu.name).with_context(|| format!("{} has no loopback", dpu.name))?).into())
    }

    /// The node and the address of a port, a DPU or a server.
    fn find(&self, name: &str, ipv6: bool) -> Result<(&'static str, IpAddr)> {
        if let Ok(port) = Port::named(name) {
            Ok((port.name, self.address(port, ipv6)?.own))
        } else if let Ok(dpu) = Dpu::named(name) {
            Ok((dpu.name, self.loopback(dpu)?))
        } else if let Some(server) = SERVERS.iter().find(|server| server.name == name) {
            Ok((server.node, server.address.into()))
        } else {
            bail!("the lab has no {name}")
        }
    }

    /// A probe of the scenario with the present addresses.
    pub(crate) fn aim(&self, probe: &Probe, expected: bool) -> Result<Shot> {
        let (sender, own) = self.find(&probe.from, probe.ipv6)?;
        let (receiver, destination) = if probe.to == "gateway" {
            let port = Port::named(&probe.from)?;
            (port.dpu.name, self.address(port, probe.ipv6)?.gateway)
        } else {
            self.find(&probe.to, probe.ipv6)?
        };
        let recipe = Recipe {
            payload: probe.send,
            source: probe.source.unwrap_or(own),
            destination: probe.at.unwrap_or(destination),
            mac: match Dpu::named(&probe.from) {
                Ok(dpu) => gateway_mac(dpu.number),
                Err(_) => Port::named(&probe.from).map(Port::mac).unwrap_or_default(),
            },
            wrapping: self.wrapping(probe)?,
        };
        Ok(Shot { sender, receiver, delivered: probe.ends_at_dpu(), recipe, expected })
    }

    fn wrapping(&self, probe: &Probe) -> Result<Wrapping> {
        let (from, to) = (Port::named(&probe.from), Port::named(&probe.to));
        let (port, bridged_to, endpoint) = match probe.vxlan {
            None if probe.direct => return Ok(Wrapping::Frame { to: to?.mac(), tag: probe.tag }),
            None if probe.tag.is_some() => {
                return Ok(Wrapping::Frame { to: gateway_mac(from?.dpu.number), tag: probe.tag });
            }
            None => return Ok(Wrapping::None),
            Some(Tunnel::Gateway) => {
                let port = from?;
                (port, gateway_mac(port.dpu.number), self.address(port, false)?.gateway)
            }
            Some(Tunnel::Loopback) => {
                let port = to?;
                (port, port.mac(), self.loopback(port.dpu)?)
            }
        };
        let vni = Hbn(port.dpu).model()?.links.vni_of(port.device);
        let vni = vni.with_context(|| format!("the network of {} has no VNI", port.name))?;
        let to = if self.kind == Kind::Routed { router_mac(port.dpu.number, vni) } else { bridged_to };
        Ok(Wrapping::Vxlan { to, vni, endpoint })
    }
}
