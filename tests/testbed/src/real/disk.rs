//! A small file system in memory that can be filled, for tests that run as root.

use std::{
    fs::{self, File},
    io::Write as _,
    path::{Path, PathBuf},
    process::Command,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use crate::passwords::{check_no_password_in, must_find_nothing};

/// A small file system in memory, mounted at a directory until this is dropped, and then searched for passwords.
#[derive(Debug)]
pub struct SmallDisk(PathBuf);

/// Fills a disk until it is dropped.
#[derive(Debug)]
pub struct DiskFiller {
    path: PathBuf,
    end: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl SmallDisk {
    /// Mounts one of this size, as `mount` spells it.
    ///
    /// # Panics
    /// If it cannot be mounted.
    #[must_use]
    pub fn mount(at: &Path, size: &str) -> Self {
        fs::create_dir_all(at).expect("a directory");
        let mut mount = Command::new("mount");
        mount.args(["-t", "tmpfs", "-o", &format!("size={size},mode=700"), "tmpfs"]).arg(at);
        assert!(mount.status().is_ok_and(|status| status.success()), "this test needs the right to mount");
        Self(at.to_owned())
    }

    /// Where it is mounted.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Fills the disk, including space that is freed later, until the result is dropped.
    ///
    /// # Panics
    /// If nothing can be written at all.
    #[must_use]
    pub fn fill(&self) -> DiskFiller {
        let path = self.0.join("filler");
        let mut file = File::create(&path).expect("a file");
        let mut take_all = move || while file.write(&[0; 4096]).is_ok_and(|written| written > 0) {};
        take_all();
        let end = Arc::new(AtomicBool::new(false));
        let ended = Arc::clone(&end);
        let thread = thread::spawn(move || {
            while !ended.load(Ordering::Relaxed) {
                take_all();
                thread::sleep(Duration::from_millis(1));
            }
        });
        DiskFiller { path, end, thread: Some(thread) }
    }
}

impl Drop for DiskFiller {
    fn drop(&mut self) {
        self.end.store(true, Ordering::Relaxed);
        let _ = self.thread.take().map(JoinHandle::join);
        let _ = fs::remove_file(&self.path);
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let searched = check_no_password_in(&self.0, "");
        let _ = Command::new("umount").arg("--lazy").arg(&self.0).status();
        must_find_nothing(|| searched);
    }
}
