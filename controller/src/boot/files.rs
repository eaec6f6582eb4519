//! The files of `boot.directory`. Nothing outside it is served, not even through a symbolic link.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use axum::{
    body::Body,
    extract::Request,
    http::StatusCode,
    response::{IntoResponse as _, Response},
};
use tower::ServiceExt as _;
use tower_http::services::ServeFile;

const ARCHITECTURES: [&str; 2] = ["x86_64", "aarch64"];
const NEEDED: [&str; 3] = ["ipxe.efi", "vmlinuz", "initrd.img"];

/// The directory that is served.
#[derive(Debug, Clone)]
pub(crate) struct BootFiles(PathBuf);

impl BootFiles {
    /// The directory need not exist yet.
    pub(crate) fn new(directory: &Path) -> Self {
        Self(directory.to_owned())
    }

    /// Returns a sentence for each of these programs of validation that hosts would not get.
    pub(super) fn missing_programs(&self, names: &[String]) -> Vec<String> {
        let missing = |name: &String| {
            let error = self.resolve(name).err()?;
            Some(format!("`validation` names `{name}`, which is not in `boot.directory`: {error}"))
        };
        names.iter().filter_map(missing).collect()
    }

    /// The files that hosts need and would not get, each with the cause. An architecture without a directory is not
    /// used, unless none has one.
    pub(super) fn missing(&self) -> Vec<String> {
        let mut used: Vec<_> = ARCHITECTURES.into_iter().filter(|name| self.0.join(name).exists()).collect();
        if used.is_empty() {
            used.push("x86_64");
        }
        let names = used.into_iter().flat_map(|architecture| NEEDED.map(|file| format!("{architecture}/{file}")));
        let missing = |name: String| {
            let error = self.resolve(&name).and_then(|path| check_content(&path)).err()?;
            Some(format!("hosts cannot boot without {}: {error}", self.0.join(name).display()))
        };
        names.filter_map(missing).collect()
    }

    /// Answers a GET or HEAD request for a file, or for a range of it.
    pub(super) async fn serve(self, name: String, request: Request) -> Response {
        match tokio::task::spawn_blocking(move || self.resolve(&name)).await {
            Ok(Ok(path)) => {
                let Ok(response) = ServeFile::new(path).oneshot(request).await;
                response.map(Body::new)
            }
            _ => StatusCode::NOT_FOUND.into_response(),
        }
    }

    /// The real path of a regular file within the directory, which may itself be a link that is switched to a new image.
    fn resolve(&self, name: &str) -> io::Result<PathBuf> {
        if name.split('/').any(|part| part.is_empty() || part.starts_with('.')) {
            return Err(io::ErrorKind::NotFound.into());
        }
        let root = self.0.canonicalize()?;
        let path = root.join(name).canonicalize()?;
        if !path.starts_with(&root) {
            return Err(io::Error::other("it is a link that leads out of the directory"));
        }
        if path.is_file() { Ok(path) } else { Err(io::Error::other("it is not a regular file")) }
    }
}

/// Fails if the file cannot be read or is empty, as after a copy to a full disk.
fn check_content(path: &Path) -> io::Result<()> {
    if fs::File::open(path)?.metadata()?.len() == 0 {
        return Err(io::Error::other("it is empty"));
    }
    Ok(())
}
