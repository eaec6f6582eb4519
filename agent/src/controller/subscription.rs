//! The stream on which the controller tells this DPU to poll now. It uses the connection of the last poll. A notification
//! that arrives during a pass leads to one more.

use std::{
    future::pending,
    pin::pin,
    task::{Context, Poll, Waker},
    time::{Duration, Instant},
};

use proto::{
    MachineId,
    forge::{NetworkConfigNotification, NetworkConfigWatchRequest, forge_client::ForgeClient},
};
use tonic::{Code, Streaming};

use super::connection::{Controller, bounded, describe};

/// How long a controller that does not serve the stream is not asked again on the same connection.
const PAUSE_IF_UNSUPPORTED: Duration = Duration::from_secs(3_600);

/// Limit for the notifications that are discarded before one poll.
const MAX_DISCARDED: usize = 100_000;

const NOT_OFFERED: &str = "not offered by the controller";

/// What happened to the stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StreamEvent {
    Opened,
    Refused,
    Notified,
    Ended,
}

enum State {
    /// By the setting.
    Off,
    /// With the reason, if there is one.
    Closed(Option<String>),
    Unsupported {
        until: Instant,
    },
    Open(Box<Streaming<NetworkConfigNotification>>),
}

/// The stream, and when it may be opened.
pub(super) struct Subscription {
    state: State,
    /// The number of the connection that the state is about.
    connection: Option<u64>,
    /// The tag of the last poll, until it has been used for one attempt to open the stream.
    tag: Option<String>,
    /// A notification was read during a pass, after its poll.
    overheard: bool,
}

impl Subscription {
    pub(super) fn new(enabled: bool) -> Self {
        Self {
            state: if enabled { State::Closed(None) } else { State::Off },
            connection: None,
            tag: None,
            overheard: false,
        }
    }

    /// Takes it away, and leaves a closed one.
    pub(super) fn take(&mut self) -> Self {
        std::mem::replace(self, Self::new(!matches!(self.state, State::Off)))
    }

    /// Waits for a notification, which [`next`](Self::next) then has too. False if there is no stream. Cancel safe.
    pub(super) async fn overhear(&mut self) -> bool {
        let is_notified = self.read().await == StreamEvent::Notified;
        self.overheard |= is_notified;
        is_notified
    }

    /// Opens the stream now, if that is due.
    pub(super) async fn open_if_due(&mut self, controller: &Controller, id: &MachineId) {
        if matches!(self.state, State::Closed(_)) && self.tag.is_some() && controller.current().is_some() {
            self.open(controller, id).await;
        }
    }

    /// Discards the notifications that have arrived, as the poll that follows covers them.
    pub(super) fn before_poll(&mut self) {
        self.overheard = false;
        let State::Open(stream) = &mut self.state else { return };
        for _ in 0..MAX_DISCARDED {
            let next = pin!(stream.message()).poll(&mut Context::from_waker(Waker::noop()));
            match next {
                Poll::Pending => return,
                Poll::Ready(Ok(Some(_))) => (),
                Poll::Ready(end) => return self.close(end.err().as_ref().map(describe)),
            }
        }
    }

    /// Allows one attempt to open the stream, if the poll was answered: with its tag, or an empty one for `NotFound`.
    pub(super) fn after_poll(&mut self, controller: &Controller, tag: Option<String>) {
        self.follow(controller);
        self.tag = tag.filter(|_| controller.notifies == Some(true));
    }

    /// A stream ends with its connection, which it would otherwise keep open.
    fn follow(&mut self, controller: &Controller) {
        let current = controller.current().map(|(number, _)| number);
        if std::mem::replace(&mut self.connection, current) != current
            && matches!(self.state, State::Open(_) | State::Unsupported { .. })
        {
            self.state = State::Closed(None);
        }
    }

    /// Opens the stream if that is due, or else waits for its next message. Cancel safe.
    pub(super) async fn next(&mut self, controller: &Controller, id: &MachineId) -> StreamEvent {
        self.follow(controller);
        if std::mem::take(&mut self.overheard) {
            return StreamEvent::Notified;
        }
        match &self.state {
            State::Off => pending().await,
            State::Unsupported { until } if Instant::now() < *until => pending().await,
            State::Unsupported { .. } | State::Closed(_) => self.open(controller, id).await,
            State::Open(_) => self.read().await,
        }
    }

    async fn read(&mut self) -> StreamEvent {
        let State::Open(stream) = &mut self.state else { return StreamEvent::Ended };
        match stream.message().await {
            Ok(Some(_)) => StreamEvent::Notified,
            end => {
                self.close(end.err().as_ref().map(describe));
                StreamEvent::Ended
            }
        }
    }

    async fn open(&mut self, controller: &Controller, id: &MachineId) -> StreamEvent {
        let (Some(config_tag), Some((_, channel))) = (self.tag.clone(), controller.current()) else {
            return pending().await;
        };
        let mut client = ForgeClient::new(channel.clone());
        let request = NetworkConfigWatchRequest { dpu_machine_id: Some(id.into()), config_tag };
        let opened = bounded(controller.call_limit(), client.watch_network_config(request)).await;
        self.tag = None;
        match opened {
            Ok(response) => {
                tracing::info!("the stream of notifications is open");
                self.state = State::Open(Box::new(response.into_inner()));
                return StreamEvent::Opened;
            }
            // An older controller that knows roles denies DPUs every call that it does not know.
            Err(status) if matches!(status.code(), Code::Unimplemented | Code::PermissionDenied) => {
                self.state = State::Unsupported { until: Instant::now() + PAUSE_IF_UNSUPPORTED };
            }
            Err(status) => self.close(Some(describe(&status))),
        }
        StreamEvent::Refused
    }

    /// The stream is not opened again before the next poll. Each reason is logged once.
    fn close(&mut self, reason: Option<String>) {
        let reason = reason.unwrap_or_else(|| "the controller has ended it".to_owned());
        if !matches!(&self.state, State::Closed(Some(known)) if *known == reason) {
            tracing::info!("the stream of notifications is closed, and polls go on: {reason}");
        }
        (self.state, self.tag) = (State::Closed(Some(reason)), None);
    }

    /// The state, for the status file.
    pub(super) fn status(&self, controller: &Controller) -> String {
        match &self.state {
            State::Off => "off".to_owned(),
            State::Open(_) => "open".to_owned(),
            State::Unsupported { .. } => NOT_OFFERED.to_owned(),
            State::Closed(_) if controller.notifies == Some(false) => NOT_OFFERED.to_owned(),
            State::Closed(Some(reason)) => format!("closed: {reason}"),
            State::Closed(None) => "closed".to_owned(),
        }
    }
}
