//! Firmware in a year: automatic updates, measured boot, and passwords.

mod boards;
mod judge;
mod kinds;
mod operations;
mod runbooks;

use anyhow::Result;
use async_trait::async_trait;

pub(super) use self::operations::happen;
use crate::{
    site::Site,
    year::{
        scene::{Kind, Request, Trouble},
        shown::Shown,
        topic::{Defect, Topic},
    },
};

pub(super) struct Firmware;

#[async_trait(?Send)]
impl Topic for Firmware {
    fn name(&self) -> &'static str {
        "firmware"
    }

    async fn found(&self, site: &mut Site) -> Result<()> {
        boards::deliver(site);
        Ok(())
    }

    async fn after_restore(&self, site: &mut Site) -> Result<()> {
        judge::forget_lost_trials(site);
        Ok(())
    }

    fn troubles(&self) -> &'static [Kind<Trouble>] {
        kinds::TROUBLES
    }

    fn requests(&self) -> &'static [Kind<Request>] {
        kinds::REQUESTS
    }

    async fn tick(&self, site: &mut Site) -> Result<()> {
        judge::follow_boards(site);
        Ok(())
    }

    async fn judge(&self, site: &mut Site, shown: &Shown) -> Result<()> {
        judge::judge_rotations(site, shown);
        judge::judge_waits(site, shown);
        judge::judge_proofs(site).await
    }

    fn defects(&self, site: &Site, at: usize) -> Vec<Defect> {
        Vec::from_iter(judge::defect(site, at))
    }

    async fn follow_runbook(&self, site: &mut Site, shown: &Shown, at: usize, alert: &str) -> Result<bool> {
        runbooks::follow(site, shown, at, alert).await
    }
}
