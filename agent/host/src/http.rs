//! Small HTTP requests to the boot service and the metadata service, with curl.

use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, anyhow};

use crate::machine::Machine;

/// The clock is set if it differs from the server's by more than this.
const CLOCK_TOLERANCE_SECS: u64 = 30;
/// Limit for a response, which is held in memory.
const MAX_RESPONSE_BYTES: &str = "4194304";

pub(crate) struct Response {
    pub(crate) status: u16,
    date: Option<SystemTime>,
    pub(crate) body: Vec<u8>,
}

/// A GET request, or a POST request if there is `json`.
pub(crate) fn request(machine: &Machine, url: &str, json: Option<&str>) -> Result<Response> {
    let mut arguments = vec!["--silent", "--show-error", "--include", "--globoff", "--max-time", "30"];
    arguments.extend(["--max-filesize", MAX_RESPONSE_BYTES, "--url", url]);
    arguments.extend(json.into_iter().flat_map(|json| ["--json", json]));
    // The path can be a secret. The address helps to find a fault.
    let path = url.splitn(4, '/').nth(3).unwrap_or_default();
    let bytes = machine.bytes("curl", &arguments).map_err(|error| anyhow!(without(&format!("{error:#}"), path)))?;
    Response::parse(&bytes).context("the response is not HTTP")
}

/// A message of curl without the words that quote a URL, or a part of `secret`, which is all or some of one.
pub(crate) fn without(message: &str, secret: &str) -> String {
    let parts: Vec<&str> = secret.split(['/', ':', '@', '?', '&', '=', '#']).filter(|part| part.len() > 3).collect();
    let is_secret = |word: &str| word.contains("://") || parts.iter().any(|part| word.contains(part));
    message.split_whitespace().map(|word| if is_secret(word) { "…" } else { word }).collect::<Vec<_>>().join(" ")
}

impl Response {
    fn parse(bytes: &[u8]) -> Option<Self> {
        let (head, rest) = bytes.split_at(bytes.windows(4).position(|window| window == b"\r\n\r\n")?);
        let head = String::from_utf8_lossy(head);
        let date = header(&head, "date").and_then(|date| httpdate::parse_http_date(date).ok());
        Some(Self { status: head.split_whitespace().nth(1)?.parse().ok()?, date, body: rest.get(4..)?.to_vec() })
    }

    /// Sets the system clock to the server's. Certificates need it, and the last tenant may have set any time.
    pub(crate) fn set_clock(&self, machine: &Machine) {
        let seconds = |time: SystemTime| time.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        let Some(server) = self.date.map(seconds) else { return };
        if server.abs_diff(seconds(SystemTime::now())) > CLOCK_TOLERANCE_SECS
            && let Err(error) = machine.run("date", &["-u", "-s", &format!("@{server}")])
        {
            machine.log(format_args!("cannot set the clock: {error:#}"));
        }
    }
}

/// The last value of a header.
pub(crate) fn header<'a>(head: &'a str, name: &str) -> Option<&'a str> {
    let mut headers = head.lines().filter_map(|line| line.split_once(':'));
    headers.rfind(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value.trim())
}
