//! What all DPUs share: the site's fleet configurations, and the builds of the agent. They are notes of the site.

use std::path::PathBuf;

use data_encoding::BASE64;

use crate::{
    error::{Result, StoreError, failed},
    logins::Login,
    sql::Row,
    writer::Tx,
};

const BUILD: &str = "agent build ";
const LOGIN: &str = "fleet/";

impl Tx {
    /// Stores the password of a configuration's leaf sessions under the digest of its settings. It goes to the login file.
    pub fn put_leaf_password(&mut self, digest: &str, password: &str) {
        let login = Login { username: "leaf".to_owned(), password: password.to_owned(), ..Login::default() };
        self.logins.insert(format!("{LOGIN}{digest}"), login);
    }

    /// That password, unless the login file has lost it.
    pub fn leaf_password(&self, digest: &str) -> Option<String> {
        Some(self.credentials.entry(&format!("{LOGIN}{digest}")).password).filter(|password| !password.is_empty())
    }

    /// Removes the passwords of all settings but those with these digests.
    pub fn keep_leaf_passwords(&mut self, digests: &[&str]) {
        let is_unused = |key: &&String| key.strip_prefix(LOGIN).is_some_and(|digest| !digests.contains(&digest));
        let unused: Vec<String> =
            self.credentials.with_all(|logins| logins.keys().filter(is_unused).cloned().collect());
        self.logins.extend(unused.into_iter().map(|key| (key, Login::default())));
    }

    /// The login file, if it has these passwords and nothing else.
    pub(crate) fn file_of_leaf_passwords_only(&self) -> Option<PathBuf> {
        let only = self.credentials.with_all(|all| !all.is_empty() && all.keys().all(|key| key.starts_with(LOGIN)));
        self.credentials.path().filter(|_| only)
    }

    /// Stores a part of a build.
    pub async fn put_build_part(&mut self, sha256: &str, part: u32, content: &[u8]) -> Result<()> {
        self.put_site_note(&format!("{BUILD}{sha256} {part}"), &BASE64.encode(content)).await
    }

    /// A part of a build.
    pub async fn build_part(&mut self, sha256: &str, part: u32) -> Result<Option<Vec<u8>>> {
        let text = self.site_note(&format!("{BUILD}{sha256} {part}")).await?;
        let unreadable =
            |error: data_encoding::DecodeError| StoreError::Unreadable { column: "value", fault: error.to_string() };
        text.map(|text| BASE64.decode(text.as_bytes()).map_err(unreadable)).transpose()
    }

    /// Notes that so many parts make up the build with this digest.
    pub async fn complete_build(&mut self, sha256: &str, parts: u32) -> Result<()> {
        self.put_site_note(&format!("{BUILD}{sha256} parts"), &parts.to_string()).await
    }

    /// The number of parts of a build that is complete.
    pub async fn build_parts(&mut self, sha256: &str) -> Result<Option<u32>> {
        Ok(self.site_note(&format!("{BUILD}{sha256} parts")).await?.and_then(|parts| parts.parse().ok()))
    }

    /// Removes all builds but those with these digests.
    pub async fn keep_builds(&mut self, digests: &[&str]) -> Result<()> {
        self.keep_site_notes(BUILD, digests).await
    }

    /// Removes the notes whose names begin with `start`, but for those in which one of `kept` is the next word.
    pub async fn keep_site_notes(&mut self, start: &str, kept: &[&str]) -> Result<()> {
        const DOING: &str = "removing notes of the site";
        let names = sqlx::query("SELECT name FROM site_notes WHERE name LIKE $1").bind(format!("{start}%"));
        for row in names.fetch_all(&mut *self.inner).await.map_err(failed(DOING))? {
            let name = Row(&row).text("name")?;
            if name
                .strip_prefix(start)
                .and_then(|rest| rest.split(' ').next())
                .is_some_and(|word| !kept.contains(&word))
            {
                let removal = sqlx::query("DELETE FROM site_notes WHERE name = $1").bind(name);
                removal.execute(&mut *self.inner).await.map_err(failed(DOING))?;
            }
        }
        Ok(())
    }
}
