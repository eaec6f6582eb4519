//! The passwords that a machine really has.

/// A password is `None` while the machine still has that of the site's file.
#[derive(Debug, Clone, Default)]
pub(crate) struct Passwords {
    pub(crate) bmc: Option<String>,
    pub(crate) uefi: Option<String>,
    /// The UEFI takes this one when the machine next starts.
    pub(crate) next_uefi: Option<String>,
}

impl Passwords {
    /// The machine starts.
    pub(crate) fn start(&mut self) {
        if self.next_uefi.is_some() {
            self.uefi = self.next_uefi.take();
        }
    }
}
