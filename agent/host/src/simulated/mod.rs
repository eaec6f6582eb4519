//! The real steps on a fake machine, for simulated hosts.
//!
//! An [`Image`] has no thread, clock or network of its own. It runs until its next [`Request`], which its owner carries
//! out; dropping it is a power cut. A [`FakeMachine`] answers its programs, and keeps its drives between boots.

mod fake_adapters;
mod fake_cards;
mod fake_installation;
mod fake_machine;
mod fake_tpm;
mod hardware;
mod image;
#[cfg(test)]
mod tests;

pub use self::{
    fake_adapters::FakeAdapter,
    fake_cards::FakeCard,
    fake_machine::{FakeMachine, Fault},
    image::{Image, Request},
};
