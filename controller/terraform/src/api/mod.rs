//! The client of a site's HTTP API.

mod client;
mod retry;
mod settings;

pub(crate) use client::{Api, is_shortage, unless_gone};
pub(crate) use settings::{SETTINGS, Settings};
