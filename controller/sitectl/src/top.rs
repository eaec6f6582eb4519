//! `sitectl top`: the site on one screen, from which keys lead to its hosts.

mod browser;
mod keys;
mod overview;
mod raw_mode;

use std::{
    io::{self, Write as _},
    time::{Duration, SystemTime},
};

use proto::site::{HostRef, HostSummary};
use tokio::{
    signal::unix::{SignalKind, signal},
    sync::{mpsc, watch},
    time::{sleep, timeout},
};

use self::{
    browser::{Browser, Detail, Site},
    keys::{Key, Keyboard},
    overview::overview,
    raw_mode::RawMode,
};
use crate::{
    connect::Controller,
    failure::Failure,
    host::{FilterArgs, Watch},
    output::Format,
    terminal::{self, Tone},
};

/// Lines of a screen where there is no terminal.
const USUAL_HEIGHT: u16 = 40;

/// Time between two drawings without a change, and between two reads of what the controller does not stream.
const TICK: Duration = Duration::from_secs(1);

enum Update {
    Hosts(Vec<HostSummary>),
    Pause(String),
    Detail(Box<Detail>),
}

/// Draws again after each change, and each second for the times. Without a terminal, it prints one screen.
pub(crate) async fn run(filter: FilterArgs, mut controller: Controller, format: Format) -> Result<String, Failure> {
    if !matches!(format, Format::Table | Format::Wide) {
        return Err(Failure::Usage("`top` is for people; programs have `host list --watch`".to_owned()));
    }
    let mut hosts = Watch::new(controller.clone(), filter.into());
    hosts.next().await?;
    let site = Site { hosts: by_name(&hosts), pause: controller.terms().await.pause, detail: None };
    if terminal::size().is_none() {
        let screen = overview(&site.hosts, &site.pause, None, USUAL_HEIGHT, SystemTime::now());
        return terminal::show(&screen.lines).map(|_| String::new());
    }
    let (sender, updates) = mpsc::channel(1);
    let (opened, wanted) = watch::channel(None);
    let is_paused = !site.pause.is_empty();
    // Calls run beside the drawing, so that keys work while the controller is slow.
    let receive = async {
        loop {
            hosts.next().await?;
            let _ = sender.send(Update::Hosts(by_name(&hosts))).await;
        }
    };
    let interact = async {
        let shown = match raw_mode::is_possible() {
            true => browse(site, updates, &opened).await,
            false => display(site, updates).await,
        };
        match shown {
            Err(error) if terminal::size().is_some() => {
                Err(Failure::Refused(format!("cannot use the terminal: {error}")))
            }
            _ => Ok(String::new()),
        }
    };
    tokio::select! {
        failed = receive => failed,
        () = poll(controller, is_paused, wanted, &sender) => Ok(String::new()),
        ended = interact => ended,
    }
}

/// Reads the opened host, and the pause until it ends.
async fn poll(
    mut controller: Controller,
    mut is_paused: bool,
    mut opened: watch::Receiver<Option<String>>,
    updates: &mpsc::Sender<Update>,
) {
    while !matches!(timeout(TICK, opened.changed()).await, Ok(Err(_))) {
        let host = opened.borrow_and_update().clone();
        if let Some(id) = host {
            let answer = controller.site.get_host(HostRef { host: id.clone() }).await;
            let host = answer.map(tonic::Response::into_inner).map_err(controller.failure());
            let _ = updates.send(Update::Detail(Box::new(Detail { id, host }))).await;
        }
        if is_paused {
            let pause = controller.terms().await.pause;
            is_paused = !pause.is_empty();
            let _ = updates.send(Update::Pause(pause)).await;
        }
    }
}

/// Keeps the overview up to date where no keys can be read. No mode stays set, so Ctrl-C needs no tidying up.
async fn display(mut site: Site, mut updates: mpsc::Receiver<Update>) -> io::Result<()> {
    while let Some((width, height)) = drawable() {
        draw(&overview(&site.hosts, &site.pause, Some(width), height, SystemTime::now()).lines)?;
        if let Ok(Some(update)) = timeout(TICK, updates.recv()).await {
            apply(&mut site, update);
        }
    }
    Ok(())
}

/// Follows keys until one of them, or a signal, ends it.
async fn browse(
    mut site: Site,
    mut updates: mpsc::Receiver<Update>,
    opened: &watch::Sender<Option<String>>,
) -> io::Result<()> {
    let (mut interrupt, mut quit) = (signal(SignalKind::interrupt())?, signal(SignalKind::quit())?);
    let (mut terminate, mut hangup) = (signal(SignalKind::terminate())?, signal(SignalKind::hangup())?);
    let mut resized = signal(SignalKind::window_change())?;
    let mode = RawMode::enter()?;
    let (mut keyboard, mut browser) = (Keyboard::start()?, Browser::default());
    let mut is_moving = false;
    while let Some((width, height)) = drawable() {
        // On a large site, a held key repeats faster than the screen is drawn.
        if !(std::mem::take(&mut is_moving) && keyboard.has_more()) {
            draw(&browser.screen(&site, width, height, SystemTime::now()))?;
        }
        tokio::select! {
            key = keyboard.next() => match key {
                Key::Quit => break,
                Key::Escape if browser.is_at_overview() => break,
                Key::Suspend => mode.suspend()?,
                Key::Move(motion) => {
                    browser.move_by(motion);
                    is_moving = true;
                }
                Key::Open => browser.open(&site),
                Key::Back | Key::Escape => browser.back(),
            },
            Some(update) = updates.recv() => apply(&mut site, update),
            () = sleep(TICK) => {}
            _ = resized.recv() => {}
            _ = interrupt.recv() => break,
            _ = quit.recv() => break,
            _ = terminate.recv() => break,
            _ = hangup.recv() => break,
        }
        if opened.borrow().as_deref() != browser.opened_host() {
            site.detail = None;
            opened.send_replace(browser.opened_host().map(str::to_owned));
        }
    }
    Ok(())
}

fn apply(site: &mut Site, update: Update) {
    match update {
        Update::Hosts(hosts) => site.hosts = hosts,
        Update::Pause(pause) => site.pause = pause,
        Update::Detail(detail) => site.detail = Some(*detail),
    }
}

/// The terminal's size without its last column: erasing the rest of a full line would take its last letter.
fn drawable() -> Option<(u16, u16)> {
    terminal::size().map(|(width, height)| (width.saturating_sub(1), height))
}

/// From the top, over the last screen, without wrapping.
fn draw(lines: &[(Tone, String)]) -> io::Result<()> {
    let text = format!("\u{1b}[H\u{1b}[?7l{}\u{1b}[K\u{1b}[J\u{1b}[?7h", terminal::painted(lines).join("\u{1b}[K\n"));
    io::stdout().write_all(text.as_bytes()).and_then(|()| io::stdout().flush())
}

fn by_name(watch: &Watch) -> Vec<HostSummary> {
    let mut hosts: Vec<_> = watch.hosts.values().cloned().collect();
    hosts.sort_by_cached_key(|host| fleet::natural_key(&host.name));
    hosts
}
