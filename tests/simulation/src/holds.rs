//! Follows which hosts the controller's interlocks hold. Without a careless operator, they have no cause to.

use anyhow::{Result, ensure};
use app::{Held, Interlock};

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
                    _ => "holds for a wipe",
                });
            }
        }
        Ok(())
    }
}
