//! Carries the real notifier's notifications to the agents, and loses, delays and doubles them. Each that arrives makes
//! a pass due.

use std::{
    pin::pin,
    task::{Context, Poll, Waker},
    time::Duration,
};

use anyhow::Result;
use proto::forge::{NetworkConfigWatchRequest, forge_server::Forge as _};
use tonic::{Request, codegen::tokio_stream::StreamExt as _};

use crate::{machines::Subscription, site::Site};

impl Site {
    /// An agent whose poll was answered opens its stream, unless it has one.
    pub(crate) async fn subscribe(&mut self, at: usize, config_tag: String) -> Result<()> {
        if self.dpus[at].subscription.is_none() {
            let request = NetworkConfigWatchRequest { dpu_machine_id: Some((&self.dpus[at].id).into()), config_tag };
            let stream = self.controller.forge.watch_network_config(Request::new(request)).await?.into_inner();
            self.dpus[at].subscription = Some(Subscription { stream, arrivals: Vec::new(), is_current: false });
        }
        self.dpus[at].subscription.iter_mut().for_each(|subscription| subscription.is_current = true);
        Ok(())
    }

    /// An agent begins a poll, which covers the notifications that have arrived. Returns whether the controller's silence
    /// has promised it the same response as last time.
    pub(crate) fn begin_poll(&mut self, at: usize) -> bool {
        self.send_notifications();
        let (now, is_cached) = (self.clock.elapsed(), self.controller.store.hosts_in_memory().is_some());
        let Some(subscription) = &mut self.dpus[at].subscription else { return false };
        subscription.arrivals.retain(|arrival| *arrival > now);
        std::mem::take(&mut subscription.is_current) && is_cached
    }

    /// The notifier takes a turn.
    fn send_notifications(&mut self) {
        if self.controller.database.is_killed() {
            return self.dpus.iter_mut().for_each(|dpu| dpu.subscription = None);
        }
        self.controller.notifier.turn(Duration::from_secs(1));
        for at in 0..self.dpus.len() {
            let Some(mut subscription) = self.dpus[at].subscription.take() else { continue };
            let next = pin!(subscription.stream.next()).poll(&mut Context::from_waker(Waker::noop()));
            if matches!(next, Poll::Ready(Some(Ok(_)))) {
                subscription.is_current = false;
                subscription.arrivals.extend(self.arrivals(at));
            }
            self.dpus[at].subscription = Some(subscription);
        }
    }

    /// When a notification that is sent now arrives.
    fn arrivals(&mut self, at: usize) -> Vec<Duration> {
        let now = self.clock.elapsed();
        self.count("notifications");
        if now < self.dpus[at].cut_until {
            return Vec::new();
        }
        // They are few, so every second one fails even in a run with few faults.
        if self.faults == 0 || self.chance(50) {
            return vec![now];
        }
        let late = self.after(1..120);
        let (fate, arrivals) = match self.rng.u32(..3) {
            0 => ("lost", Vec::new()),
            1 => ("late", vec![late]),
            _ => ("doubled", vec![now, late]),
        };
        self.say(&format!("a notification for {} is {fate}", self.dpus[at].name), "");
        self.count("notifications lost, late or doubled");
        arrivals
    }

    /// Sends what is due, and brings the passes of notified agents forward. One that is in a pass finishes it first.
    pub(crate) fn notify_agents(&mut self) {
        self.send_notifications();
        for dpu in self.dpus.iter_mut().filter(|dpu| !dpu.agent.is_in_pass()) {
            let arrivals = dpu.subscription.iter().flat_map(|subscription| &subscription.arrivals);
            dpu.next_pass = arrivals.fold(dpu.next_pass, |due, arrival| due.min(*arrival));
        }
    }
}
