//! Sends probes and looks for them at their receivers. One way only: a denied answer must not hide a delivered packet.

use std::{
    io::{self, ErrorKind, Read as _},
    net::{SocketAddr, TcpListener},
    sync::atomic::{AtomicBool, AtomicU32, Ordering},
    thread::{scope, sleep},
    time::{Duration, Instant},
};

use anyhow::{Context as _, Result, bail, ensure};
use pnet_datalink::{Channel, Config, DataLinkSender};
use rustix::io::Errno;
use socket2::{Domain, Protocol, Socket, Type};

use crate::{
    netns::inside,
    packet::{Bytes, Recipe, Token},
    scenario::Payload,
};

/// Time without any new arrival after which the expected probes that are still missing count as lost.
const LOST_AFTER: Duration = Duration::from_secs(30);
/// Time after which a probe that is sent only once counts as lost.
const LATE_AFTER: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(100);
/// Time between two probes whose last arrival is measured.
const SHORT_PAUSE: Duration = Duration::from_millis(10);
/// How often the other probes are sent again once the expected ones arrive.
const ROUNDS: usize = 3;
const IPPROTO_RAW: i32 = 255;
const ETH_P_ALL: u16 = 3;

/// A probe with its way through the lab.
#[derive(Debug)]
pub(crate) struct Shot {
    pub(crate) sender: &'static str,
    pub(crate) receiver: &'static str,
    /// It counts when the receiver's kernel delivers it, after the filters. Otherwise as soon as it is on its wire.
    pub(crate) delivered: bool,
    pub(crate) recipe: Recipe,
    pub(crate) expected: bool,
}

/// Which of these arrive.
///
/// All are sent until the expected ones have arrived. Then, in each of several rounds, the others are sent first and the
/// expected ones again after them. So a probe counts as blocked only when later ones have overtaken it.
pub(crate) fn fire(shots: &[Shot]) -> Result<Vec<bool>> {
    let mut flights = shots.iter().map(Flight::open).collect::<Result<Vec<_>>>()?;
    let mut awaited: Vec<bool> = shots.iter().map(|shot| shot.expected).collect();
    for _ in 0..=ROUNDS {
        for (flight, _) in flights.iter_mut().zip(&awaited).filter(|(_, awaited)| **awaited) {
            flight.renew();
        }
        let (mut fewest, mut progress) = (usize::MAX, Instant::now());
        while fewest > 0 && progress.elapsed() < LOST_AFTER {
            for expected in [false, true] {
                let due = |flight: &&mut Flight<'_>| flight.shot.expected == expected && !flight.arrived;
                flights.iter_mut().filter(due).try_for_each(Flight::send)?;
            }
            sleep(PAUSE);
            flights.iter_mut().try_for_each(Flight::look)?;
            let missing = flights.iter().zip(&awaited).filter(|(flight, awaited)| **awaited && !flight.arrived).count();
            if missing < fewest {
                (fewest, progress) = (missing, Instant::now());
            }
        }
        awaited.iter_mut().zip(&flights).for_each(|(awaited, flight)| *awaited &= flight.arrived);
    }
    Ok(flights.iter().map(|flight| flight.arrived).collect())
}

/// Sends a probe all the time while `change` runs. Returns how long after its start the probe last arrived.
pub(crate) fn last_arrival<T>(shot: &Shot, change: impl FnOnce() -> Result<T>) -> Result<(Duration, T)> {
    ensure!(fire(std::slice::from_ref(shot))? == [true], "the probe does not arrive before the change");
    let (began, done) = (Instant::now(), AtomicBool::new(false));
    let send = || -> Result<Duration> {
        let (mut flight, mut last) = (Flight::open(shot)?, Duration::ZERO);
        while !done.load(Ordering::Relaxed) {
            flight.send()?;
            sleep(SHORT_PAUSE);
            flight.look()?;
            if flight.arrived {
                last = began.elapsed();
                flight.renew();
            }
        }
        Ok(last)
    };
    scope(|threads| {
        let sender = threads.spawn(send);
        let changed = change();
        done.store(true, Ordering::Relaxed);
        let last = sender.join().ok().context("the thread that sends the probe has panicked")??;
        Ok((last, changed?))
    })
}

/// Sends blocked probes from the start of `change` on. Returns how long after that each first arrived, if it did.
pub(crate) fn first_arrivals<T>(
    shots: &[Shot],
    change: impl FnOnce() -> Result<T>,
) -> Result<(Vec<Option<Duration>>, T)> {
    for shot in shots {
        let early = first_arrival(shot, Instant::now(), PAUSE)?;
        ensure!(early.is_none(), "a probe from {} arrives before the change", shot.sender);
    }
    let began = Instant::now();
    scope(|threads| {
        let senders: Vec<_> =
            shots.iter().map(|shot| threads.spawn(move || first_arrival(shot, began, LOST_AFTER))).collect();
        let changed = change();
        let times = senders.into_iter().map(|sender| sender.join().ok().context("a thread that sends has panicked")?);
        Ok((times.collect::<Result<_>>()?, changed?))
    })
}

fn first_arrival(shot: &Shot, began: Instant, limit: Duration) -> Result<Option<Duration>> {
    let mut flight = Flight::open(shot)?;
    loop {
        flight.send()?;
        sleep(SHORT_PAUSE);
        flight.look()?;
        if flight.arrived {
            return Ok(Some(began.elapsed()));
        }
        if began.elapsed() > limit {
            return Ok(None);
        }
    }
}

/// Sends probes one after the other while `change` runs. Returns for each how often it was sent, and how often lost.
pub(crate) fn count_losses<T>(shots: &[Shot], change: impl FnOnce() -> Result<T>) -> Result<(Vec<(usize, usize)>, T)> {
    ensure!(fire(shots)?.iter().all(|arrived| *arrived), "a probe does not arrive before the change");
    let done = AtomicBool::new(false);
    let send = |shot| -> Result<(usize, usize)> {
        let (mut flight, mut sent, mut lost) = (Flight::open(shot)?, 0, 0);
        while !done.load(Ordering::Relaxed) {
            let began = Instant::now();
            flight.renew();
            flight.send()?;
            while !flight.arrived && began.elapsed() < LATE_AFTER {
                sleep(SHORT_PAUSE);
                flight.look()?;
            }
            (sent, lost) = (sent + 1, lost + usize::from(!flight.arrived));
        }
        Ok((sent, lost))
    };
    scope(|threads| {
        let senders: Vec<_> = shots.iter().map(|shot| threads.spawn(|| send(shot))).collect();
        let changed = change();
        done.store(true, Ordering::Relaxed);
        let counts =
            senders.into_iter().map(|sender| sender.join().ok().context("a thread that sends has panicked")?);
        Ok((counts.collect::<Result<_>>()?, changed?))
    })
}

/// The sockets of a probe.
struct Flight<'a> {
    shot: &'a Shot,
    way: Way,
    /// Unique in a run, so that neither a late packet nor a tracked connection of another probe counts.
    number: u32,
    arrived: bool,
}

enum Way {
    Packets { sender: Socket, receiver: Socket },
    Frames { sender: Box<dyn DataLinkSender>, receiver: Socket },
    Connection { listener: TcpListener },
}

impl<'a> Flight<'a> {
    fn open(shot: &'a Shot) -> Result<Self> {
        let recipe = &shot.recipe;
        let way = if let Payload::Connect(port) = recipe.payload {
            Way::Connection { listener: inside(shot.receiver, || Ok(TcpListener::bind((recipe.destination, port))?))? }
        } else {
            let receiver = inside(shot.receiver, || receiver(shot))?;
            match recipe.bytes(&Token::default(), 0)? {
                Bytes::Frame(_) => Way::Frames { sender: inside(shot.sender, frame_sender)?, receiver },
                Bytes::Packet(to, _) => {
                    let raw =
                        || Ok(Socket::new(Domain::for_address((to, 0).into()), Type::RAW, Some(IPPROTO_RAW.into()))?);
                    Way::Packets { sender: inside(shot.sender, raw)?, receiver }
                }
            }
        };
        let mut flight = Self { shot, way, number: 0, arrived: false };
        flight.renew();
        Ok(flight)
    }

    fn renew(&mut self) {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        (self.number, self.arrived) = (NEXT.fetch_add(1, Ordering::Relaxed), false);
    }

    fn token(&self) -> Token {
        (u128::from_be_bytes(*b"lab-probe-no\0\0\0\0") | u128::from(self.number)).to_be_bytes()
    }

    fn send(&mut self) -> Result<()> {
        let (shot, token) = (self.shot, self.token());
        // Below the ports that the kernel gives to connections.
        let bytes = || shot.recipe.bytes(&token, 10_000 + (self.number % 20_000) as u16);
        let sent = match &mut self.way {
            Way::Connection { listener } => {
                let address = listener.local_addr()?;
                self.arrived =
                    inside(shot.sender, || Ok(std::net::TcpStream::connect_timeout(&address, 3 * PAUSE).is_ok()))?;
                Ok(())
            }
            Way::Packets { sender, .. } => {
                let Bytes::Packet(to, packet) = bytes()? else { bail!("a packet has become a frame") };
                sender.send_to(&packet, &SocketAddr::from((to, 0)).into()).map(drop)
            }
            Way::Frames { sender, .. } => {
                let Bytes::Frame(frame) = bytes()? else { bail!("a frame has become a packet") };
                sender.send_to(&frame, None).context("the frame is too long")?
            }
        };
        match sent {
            // The DPU has taken its end of the link down. Any other error would make a probe look blocked.
            Err(error) if Errno::from_io_error(&error) == Some(Errno::NOBUFS) => Ok(()),
            sent => sent.with_context(|| format!("send {shot:?}")),
        }
    }

    fn look(&mut self) -> Result<()> {
        let token = self.token();
        let (Way::Packets { receiver, .. } | Way::Frames { receiver, .. }) = &mut self.way else { return Ok(()) };
        let mut buffer = [0; 256];
        loop {
            match receiver.read(&mut buffer) {
                Ok(length) => self.arrived |= buffer[..length].windows(token.len()).any(|bytes| bytes == token),
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                Err(error) => return Err(error).context("receive probes"),
            }
        }
    }
}

fn receiver(shot: &Shot) -> Result<Socket> {
    let family = Domain::for_address((shot.recipe.destination, 0).into());
    let (domain, protocol) = match shot.recipe.payload {
        _ if !shot.delivered => (Domain::PACKET, i32::from(ETH_P_ALL.to_be()).into()),
        Payload::Tcp(_) => (family, Protocol::TCP),
        Payload::Udp(_) => (family, Protocol::UDP),
        Payload::Icmp if family == Domain::IPV4 => (family, Protocol::ICMPV4),
        other => bail!("{other:?} cannot be detected on a DPU"),
    };
    let socket = Socket::new(domain, Type::RAW, Some(protocol))?;
    socket.set_nonblocking(true)?;
    Ok(socket)
}

fn frame_sender() -> Result<Box<dyn DataLinkSender>> {
    // A DPU sends from its gateway's interface.
    let sends = |name: &str| name == "eth0" || name.starts_with("vlan");
    let interface = pnet_datalink::interfaces().into_iter().find(|it| sends(&it.name)).context("no eth0 or SVI")?;
    match pnet_datalink::channel(&interface, Config { promiscuous: false, ..Config::default() })? {
        Channel::Ethernet(sender, _) => Ok(sender),
        _ => Err(io::Error::from(ErrorKind::Unsupported).into()),
    }
}
