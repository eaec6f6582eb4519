//! Merges the logins of a backup with the present ones.
//!
//! Time alone does not decide: a login that was read from the site file after the login file was lost is recent, and has
//! an outdated password.

use super::login::{Login, Logins};

/// The newest passwords of each machine that is in either.
pub(crate) fn merge(present: &Logins, saved: &Logins) -> Logins {
    let mut all = present.clone();
    for (key, saved) in saved {
        all.insert(key.clone(), present.get(key).map_or_else(|| saved.clone(), |present| newest(present, saved)));
    }
    all
}

fn newest(present: &Login, saved: &Login) -> Login {
    let (later, earlier) = if saved.changed_at > present.changed_at { (saved, present) } else { (present, saved) };
    let bmc = if follows(earlier, later) && !follows(later, earlier) { earlier } else { later };
    let is_uefi_ahead = match (&later.uefi.current, &earlier.uefi.current) {
        (_, Some(current)) => later.uefi.current.is_none() || later.uefi.next.as_ref() == Some(current),
        (None, None) => later.uefi.next.is_none() && earlier.uefi.next.is_some() && !later.was_changed(),
        (Some(_), None) => false,
    };
    let uefi = if is_uefi_ahead { &earlier.uefi } else { &later.uefi };
    Login { uefi: uefi.clone(), changed_at: later.changed_at, ..bmc.clone() }
}

/// Whether `one` has come from `other` by the controller's changes of the BMC's password.
fn follows(one: &Login, other: &Login) -> bool {
    let is_untouched = |login: &Login| login.next.is_none() && login.former.is_none();
    let has_replaced = one.former.iter().chain(&one.earlier).any(|replaced| *replaced == other.password);
    let knows_more = one.password == other.password && is_untouched(other) && !is_untouched(one);
    one.username == other.username && (has_replaced || knows_more)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A login that has had these passwords, the present one last.
    fn login(passwords: &[&str], uefi: Option<&str>, changed_at: u64) -> Login {
        let mut earlier: Vec<String> = passwords.iter().map(|password| (*password).to_owned()).collect();
        let (password, former) = (earlier.pop().unwrap(), earlier.pop());
        let uefi = bmc::UefiPasswords { current: uefi.map(str::to_owned), next: None };
        Login { username: "root".into(), password, next: None, former, earlier, uefi, changed_at }
    }

    #[test]
    fn the_newest_passwords_win_on_either_side() {
        for (case, loser, winner) in [
            ("changed again", login(&["a", "b"], None, 1), login(&["a", "b", "c"], None, 2)),
            ("without times", login(&["a", "b"], None, 0), login(&["a", "b", "c"], None, 0)),
            ("read from the site file again", login(&["a"], None, 9), login(&["a", "b"], Some("u"), 1)),
            ("set by an operator", login(&["a", "b"], None, 1), login(&["x"], None, 2)),
            ("changed back", login(&["a", "b"], None, 1), login(&["a", "b", "a"], None, 2)),
            ("only UEFI", login(&["a"], None, 9), login(&["a"], Some("u"), 1)),
            ("UEFI again", login(&["a"], Some("u"), 1), login(&["a"], Some("v"), 2)),
            ("under way", login(&["a"], None, 9), Login { next: Some("b".into()), ..login(&["a"], None, 1) }),
        ] {
            let wanted = Login { changed_at: loser.changed_at.max(winner.changed_at), ..winner.clone() };
            assert_eq!(newest(&loser, &winner), wanted, "{case}");
            assert_eq!(newest(&winner, &loser), wanted, "{case}, as the present one");
        }
        let both = newest(&login(&["a"], Some("v"), 9), &login(&["a", "b"], Some("u"), 1));
        assert_eq!(both, login(&["a", "b"], Some("v"), 9));
    }
}
