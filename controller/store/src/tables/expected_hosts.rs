//! Hosts that are listed, but not found yet.

use std::mem::take;

use proto::site::{BmcSpec, HostSpec};
use types::Timestamp;

use crate::{
    error::{Result, failed},
    logins::Login,
    sql::{Row, micros, to_json},
    writer::Tx,
};

/// A host that is listed, but not found yet. It is not `Debug`, because it has passwords.
#[derive(Clone, PartialEq)]
pub struct ExpectedHost {
    /// Its description, with a name and without a machine id.
    pub spec: HostSpec,
    /// When that was last changed.
    pub changed_at: Timestamp,
    /// Why it is not a host yet.
    pub reason: String,
}

/// The BMCs of a description, each with its key in the login file.
fn bmcs_of(spec: &mut HostSpec) -> Vec<(String, &mut BmcSpec)> {
    let name = &spec.name;
    let own = [("bmc".to_owned(), spec.bmc.as_mut()), ("dpu_bmc".to_owned(), spec.dpu_bmc.as_mut())];
    let dpus = spec.dpus.iter_mut().enumerate().map(|(place, dpu)| (format!("dpu{place}"), dpu.bmc.as_mut()));
    own.into_iter().chain(dpus).filter_map(|(part, bmc)| Some((format!("expected/{name}/{part}"), bmc?))).collect()
}

impl Tx {
    /// All expected hosts by name, with their credentials.
    pub async fn expected_hosts(&mut self) -> Result<Vec<ExpectedHost>> {
        let query = sqlx::query("SELECT * FROM expected_hosts ORDER BY name");
        let rows = query.fetch_all(&mut *self.inner).await.map_err(failed("reading expected hosts"))?;
        let mut hosts = Vec::with_capacity(rows.len());
        for row in rows.iter().map(Row) {
            let mut spec: HostSpec = row.json("spec")?;
            for (key, bmc) in bmcs_of(&mut spec) {
                let login = self.logins.get(&key).cloned().unwrap_or_else(|| self.credentials.entry(&key));
                (bmc.username, bmc.password) = (login.username, login.password);
            }
            hosts.push(ExpectedHost { spec, changed_at: row.timestamp("changed_at")?, reason: row.text("reason")? });
        }
        Ok(hosts)
    }

    /// Adds an expected host whose name is free. Its credentials go to the login file at the commit.
    pub async fn add_expected_host(&mut self, host: &ExpectedHost) -> Result<()> {
        let mut spec = host.spec.clone();
        for (key, bmc) in bmcs_of(&mut spec) {
            let login =
                Login { username: take(&mut bmc.username), password: take(&mut bmc.password), ..Login::default() };
            self.logins.insert(key, login);
        }
        sqlx::query("INSERT INTO expected_hosts (name, spec, changed_at, reason) VALUES ($1, $2, $3, $4)")
            .bind(spec.name.as_str())
            .bind(to_json("spec", &spec)?)
            .bind(micros(host.changed_at))
            .bind(host.reason.as_str())
            .execute(&mut *self.inner)
            .await
            .map_err(failed("adding an expected host"))?;
        Ok(())
    }

    /// Removes an expected host, as it was read in this transaction, with its credentials.
    pub async fn remove_expected_host(&mut self, host: &ExpectedHost) -> Result<()> {
        let mut spec = host.spec.clone();
        self.logins.extend(bmcs_of(&mut spec).into_iter().map(|(key, _)| (key, Login::default())));
        let query = sqlx::query("DELETE FROM expected_hosts WHERE name = $1").bind(host.spec.name.as_str());
        query.execute(&mut *self.inner).await.map_err(failed("removing an expected host"))?;
        Ok(())
    }

    /// Records why an expected host is not a host yet.
    pub async fn set_expected_reason(&mut self, name: &str, reason: &str) -> Result<()> {
        let query = sqlx::query("UPDATE expected_hosts SET reason = $1 WHERE name = $2").bind(reason).bind(name);
        query.execute(&mut *self.inner).await.map_err(failed("changing an expected host"))?;
        Ok(())
    }
}
