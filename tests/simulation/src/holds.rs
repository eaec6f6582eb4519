//! Follows which hosts the controller's interlocks hold, and lets them go on. Without a careless operator, the
//! interlocks have no cause to hold any.

use anyhow::{Result, ensure};
use app::{Held, Interlock};
use proto::site::{HostRef, ResumeInterruptionsRequest, site_server::Site as _};
use tonic::Request;

use crate::site::Site;

impl Site {
    pub(crate) fn follow_holds(&mut self) -> Result<()> {
        for (at, host) in self.hosts.iter().enumerate() {
            let Some(held) = self.truth.host(&host.id).and_then(|record| Held::of(record)) else {
                self.holds.remove(&at);
                continue;
            };
            let hold = (held.interlock(), held.action().to_owned());
            let what = format!("the interlock `{}` holds {} for {}", hold.0, hold.1, host.name);
            ensure!(self.careless.is_some(), "{what}, although nobody has made a mistake");
            if self.holds.insert(at, hold.clone()).as_ref() != Some(&hold) {
                self.say(&what, "");
                self.count(match hold.0 {
                    Interlock::Tenant => "holds for a tenant",
                    Interlock::Database => "holds for the database",
                    Interlock::Machine => "holds for another machine",
                    Interlock::Budget => "holds for the budget",
                    Interlock::Fleet => "holds for the free fleet",
                    _ => "holds for a wipe",
                });
            }
        }
        Ok(())
    }

    pub(crate) async fn resume_interruptions(&mut self) -> Result<()> {
        if let Some(careless) = &mut self.careless {
            careless.renew_budget(self.setup.budget);
        }
        let operators = self.controller.operators.clone();
        let request = Request::new(ResumeInterruptionsRequest {});
        self.request("interruptions are resumed", async move { operators.resume_interruptions(request).await }).await
    }

    pub(crate) async fn return_to_tenant(&mut self, at: usize) -> Result<()> {
        let host = self.hosts[at].name.clone();
        let what = format!("{host} is returned to its tenant");
        let operators = self.controller.operators.clone();
        self.request(&what, async move { operators.return_host(Request::new(HostRef { host })).await }).await
    }
}
