//! The real supervisord in place of HBN's.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use super::Lab;
use crate::{Process, block_until};

/// A supervisord on a node. Its programs see `root/var/support` as `/var/support`, as those in HBN's container do.
#[derive(Debug)]
pub struct Supervisor {
    config: PathBuf,
    process: Process,
}

impl Supervisor {
    /// Starts it with the programs in `root/etc/supervisor/conf.d`, and waits until it takes commands.
    ///
    /// # Panics
    /// If it does not start.
    #[must_use]
    pub fn start(lab: &Lab, node: &str, root: &Path) -> Self {
        for directory in ["etc/supervisor/conf.d", "var/support"] {
            fs::create_dir_all(root.join(directory)).expect("a directory of HBN");
        }
        let config = lab.path().join("supervisord.conf");
        let text = format!(
            "[supervisord]\nnodaemon = true\nlogfile = /dev/null\nlogfile_maxbytes = 0\npidfile = {lab}/supervisord.pid\n\
             childlogdir = {lab}\n[unix_http_server]\nfile = {lab}/supervisor.sock\n\
             [supervisorctl]\nserverurl = unix://{lab}/supervisor.sock\n[rpcinterface:supervisor]\n\
             supervisor.rpcinterface_factory = supervisor.rpcinterface:make_main_rpcinterface\n\
             [include]\nfiles = {root}/etc/supervisor/conf.d/*.conf\n",
            lab = lab.path().display(),
            root = root.display(),
        );
        fs::write(&config, text).expect("supervisord's configuration");
        // Only this command sees its mounts. A guest has the directory already.
        let script = "[ -e /var/support ] || { mount -t tmpfs none /var && mkdir /var/support \
            && mount --bind $0/var/support /var/support; } && exec supervisord -c $1";
        let mut command = lab.command(node, "sh");
        command.args(["-c", script]).args([root, &config]);
        let process = lab.start(node, "supervisord", command);
        let is_ready = || lab.path().join("supervisor.sock").exists();
        block_until("supervisord", Duration::from_secs(120), || if is_ready() { Ok(()) } else { Err(process.log()) });
        Self { config, process }
    }

    /// Returns the words that run its `supervisorctl`.
    #[must_use]
    pub fn control(&self) -> Vec<String> {
        vec!["/usr/bin/supervisorctl".to_owned(), "-c".to_owned(), self.config.display().to_string()]
    }

    /// Ends it with its programs, as the end of HBN's container does.
    pub fn stop(mut self) {
        self.process.block_stop();
    }
}
