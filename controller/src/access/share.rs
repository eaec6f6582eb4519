//! Limits the calls in flight per client, so that none can block the others.

use std::{
    collections::HashMap,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
    net::IpAddr,
    sync::{Arc, Mutex, PoisonError},
};

use app::ops::Role;
use proto::MachineId;

use super::methods::is_for_machines;
use crate::listen::{
    PeerInfo,
    bodies::{Clientele, MAX_TENANT_BODY_BYTES, Outbox, Room, Rooms, Unread},
};

/// Limits for calls in flight: of a machine, of a service or viewer, and of an address if clients need no certificates.
const MAX_PER_MACHINE: usize = 8;
const MAX_PER_SERVICE: usize = 64;
const MAX_PER_ADDRESS: usize = 256;

/// Calls in flight by client, and the memory of their bodies.
#[derive(Debug, Clone, Default)]
pub(super) struct Shares {
    calls: Arc<Mutex<HashMap<Client, usize>>>,
    rooms: Rooms,
    unread: Unread,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum Client {
    Machine(MachineId),
    /// A service or viewer, by the hash of its certificate.
    Service(Option<u64>),
    /// The same by the hash of its API token, or by the name that it has signed in with.
    Token(String),
    /// All credentials that are bound to it.
    Tenant(Arc<str>),
    Address(Option<IpAddr>),
}

/// One call in flight, until this is dropped.
#[derive(Debug)]
pub(super) struct InFlight {
    shares: Shares,
    client: Option<Client>,
}

impl Shares {
    /// Counts a new call.
    ///
    /// # Errors
    /// The client's limit, if it is reached.
    pub(super) fn take(&self, caller: &Role, peer: Option<&PeerInfo>) -> Result<InFlight, usize> {
        let address = peer.map(|peer| peer.address.ip());
        let certificate = peer.and_then(|peer| peer.names.as_ref()).map(|names| names.fingerprint);
        let (client, max) = match caller {
            // Operators must always be able to inspect the site.
            Role::Operator => return Ok(InFlight { shares: self.clone(), client: None }),
            Role::Machine(id) => (Client::Machine(id.clone()), MAX_PER_MACHINE),
            Role::Viewer | Role::Tenant | Role::Observer | Role::Service(_) | Role::FabricAgent => {
                (Client::Service(certificate), MAX_PER_SERVICE)
            }
            Role::OfTenant(name) => (Client::Tenant(Arc::clone(name)), MAX_PER_SERVICE),
            Role::Nobody => (Client::Address(address), MAX_PER_MACHINE),
            Role::Anybody => (Client::Address(address), MAX_PER_ADDRESS),
        };
        self.count(client, max)
    }

    /// The same for a call with a token, which has the limit of a certificate with its role.
    pub(super) fn take_for_token(&self, caller: &Role, id: &str) -> Result<InFlight, usize> {
        match caller {
            Role::Operator | Role::OfTenant(_) => self.take(caller, None),
            _ => self.count(Client::Token(id.to_owned()), MAX_PER_SERVICE),
        }
    }

    fn count(&self, client: Client, max: usize) -> Result<InFlight, usize> {
        let mut shares = self.calls.lock().unwrap_or_else(PoisonError::into_inner);
        let calls = shares.entry(client.clone()).or_default();
        if *calls >= max {
            return Err(max);
        }
        *calls += 1;
        Ok(InFlight { shares: self.clone(), client: Some(client) })
    }
}

impl InFlight {
    /// Room for the body of this call to the method at `path`.
    pub(super) fn room(&self, caller: &Role, path: &str) -> Room {
        let clientele = match caller {
            Role::Machine(_) => Clientele::Machines,
            Role::Anybody if is_for_machines(path) => Clientele::Machines,
            Role::Operator | Role::Anybody => Clientele::Operators,
            Role::Tenant | Role::Observer | Role::Service(_) | Role::FabricAgent => Clientele::Services,
            Role::Viewer | Role::OfTenant(_) | Role::Nobody => Clientele::Others,
        };
        let room = self.shares.rooms.open(clientele, self.client_hash());
        if self.is_of_tenant() { room.limited_to(MAX_TENANT_BODY_BYTES) } else { room }
    }

    /// Returns the unread responses of this call's client.
    pub(super) fn outbox(&self) -> Outbox {
        self.shares.unread.of(self.client_hash(), self.is_of_tenant())
    }

    fn is_of_tenant(&self) -> bool {
        matches!(self.client, Some(Client::Tenant(_)))
    }

    fn client_hash(&self) -> Option<u64> {
        self.client.as_ref().map(|client| BuildHasherDefault::<DefaultHasher>::new().hash_one(client))
    }
}

impl Drop for InFlight {
    fn drop(&mut self) {
        let Some(client) = &self.client else { return };
        let mut shares = self.shares.calls.lock().unwrap_or_else(PoisonError::into_inner);
        match shares.get_mut(client) {
            Some(calls) if *calls > 1 => *calls -= 1,
            _ => drop(shares.remove(client)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::listen::certificate::Names;

    #[test]
    fn each_client_has_its_share_and_operators_have_no_limit() {
        let shares = Shares::default();
        let machine = |n: u8| Role::Machine(format!("fm100ds{n:0>52}").parse().unwrap());
        let mut held: Vec<_> = (0..8).map(|_| shares.take(&machine(1), None).unwrap()).collect();
        assert_eq!(shares.take(&machine(1), None).err(), Some(8));
        shares.take(&machine(2), None).unwrap();
        held.pop();
        held.push(shares.take(&machine(1), None).unwrap());
        let peer = PeerInfo { address: "192.0.2.1:9".parse().unwrap(), names: None };
        let address = Some(&peer);
        let service = |byte: u8| PeerInfo { names: Some(Arc::new(Names::of(&[byte]))), ..peer.clone() };
        held.extend((0..64).map(|_| shares.take(&Role::Observer, Some(&service(1))).unwrap()));
        assert_eq!(shares.take(&Role::Observer, Some(&service(1))).err(), Some(64));
        shares.take(&Role::Observer, Some(&service(2))).unwrap();
        held.extend((0..64).map(|_| shares.take_for_token(&Role::Viewer, "a").unwrap()));
        assert_eq!(shares.take_for_token(&Role::Viewer, "a").err(), Some(64));
        shares.take_for_token(&Role::Viewer, "b").unwrap();
        held.extend((0..256).map(|_| shares.take(&Role::Anybody, address).unwrap()));
        assert_eq!(shares.take(&Role::Anybody, address).err(), Some(256));
        held.extend((0..1000).map(|_| shares.take(&Role::Operator, address).unwrap()));
        drop(held);
        assert!(shares.calls.lock().unwrap().is_empty());
    }
}
