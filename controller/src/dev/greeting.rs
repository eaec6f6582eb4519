//! What a development site prints when it is up.

use std::path::Path;

use super::{options::USUAL_ADDRESS, seed::VPC};
use crate::serve::Addresses;

/// Five lines on what to try. The commands name the controller unless `sitectl` finds it without that: `variable` is the
/// value of SITECTL_CONTROLLER, or else the address in the stored profile, which may name a real site.
pub(super) fn greeting(hosts: usize, stuck: &str, directory: &Path, at: &Addresses, variable: Option<&str>) -> String {
    let url = format!("http://{}", at.grpc);
    let is_found = variable.map_or(at.grpc == USUAL_ADDRESS, |named| named == url);
    let sitectl = if is_found { "sitectl".to_owned() } else { format!("sitectl --controller {url}") };
    let page = at.page.map(|page| format!("http://{page}/")).unwrap_or_default();
    let noun = if hosts == 1 { "host" } else { "hosts" };
    [
        format!("A development site with {hosts} simulated {noun} runs until Ctrl-C; its page is {page}. Try:"),
        format!("  {sitectl} host list"),
        format!("  {sitectl} host explain {stuck}    # why is it stuck?"),
        format!("  {sitectl} instance create web --host any --vpc {VPC}"),
        format!("  cat {}    # spare machines, firmware, faults", directory.join("README.txt").display()),
    ]
    .join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_commands_never_lead_to_another_site() {
        for (address, variable, command) in [
            ("127.0.0.1:1079", None, "  sitectl host list"),
            ("127.0.0.1:1079", Some("https://oslo:1079"), "  sitectl --controller http://127.0.0.1:1079 host list"),
            ("127.0.0.1:2079", None, "  sitectl --controller http://127.0.0.1:2079 host list"),
            ("127.0.0.1:2079", Some("http://127.0.0.1:2079"), "  sitectl host list"),
        ] {
            let addresses = Addresses { grpc: address.parse().unwrap(), page: None, metrics: None };
            let text = greeting(8, "host-2", Path::new("/tmp/dev"), &addresses, variable);
            assert_eq!((text.lines().count(), text.lines().nth(1)), (5, Some(command)));
        }
    }
}
