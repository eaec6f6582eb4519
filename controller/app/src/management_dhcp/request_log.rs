//! Follows Kea's log of requests, for those that it has dropped because their MAC is suppressed.

use std::{
    collections::VecDeque,
    fs::File,
    io::{self, BufRead as _, BufReader, Read as _, Seek as _},
    os::unix::fs::MetadataExt as _,
    path::Path,
};

use types::{MacAddress, Timestamp};

/// Requests whose fate may still be logged. Kea can work on several at once.
const OPEN_REQUESTS: usize = 64;
/// A longer line is dropped in parts of this size.
const MAX_LINE_BYTES: u64 = 64 << 10;

/// A request of a MAC was dropped at this time.
pub(super) type Refusal = (MacAddress, Timestamp);

/// The position in the log.
#[derive(Debug, Default)]
pub(super) struct RequestLog {
    file: Option<BufReader<File>>,
    /// A line whose end is not written yet.
    partial: Vec<u8>,
    /// Transaction ids and MACs of the latest requests: Kea 2.2 logs a drop with the former alone.
    requests: VecDeque<(String, MacAddress)>,
}

impl RequestLog {
    /// The refusals since the last call; at first, all in the file.
    pub(super) fn read(&mut self, path: &Path) -> io::Result<Vec<Refusal>> {
        // First the rest of the open file, which may have been rotated.
        let mut refusals = self.read_to_end()?;
        let current = std::fs::metadata(path)?;
        let is_same = match &mut self.file {
            Some(file) => file.get_ref().metadata()?.ino() == current.ino() && file.stream_position()? <= current.len(),
            None => false,
        };
        if !is_same {
            self.file = Some(BufReader::new(types::open_file(path)?));
            self.partial.clear();
            refusals.extend(self.read_to_end()?);
        }
        Ok(refusals)
    }

    fn read_to_end(&mut self) -> io::Result<Vec<Refusal>> {
        let mut refusals = Vec::new();
        while let Some(file) = &mut self.file {
            file.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', &mut self.partial)?;
            if self.partial.len() as u64 >= MAX_LINE_BYTES {
                self.partial.clear();
                continue;
            }
            if !self.partial.ends_with(b"\n") {
                break;
            }
            let line = std::mem::take(&mut self.partial);
            refusals.extend(self.parse(&String::from_utf8_lossy(&line)));
        }
        Ok(refusals)
    }

    /// A line begins with the time in milliseconds and the id of its message.
    fn parse(&mut self, line: &str) -> Option<Refusal> {
        let (time, message) = line.split_once(' ')?;
        let at = Timestamp::from_micros(time.parse::<u64>().ok()?.checked_mul(1_000)?);
        let value = |key: &str, ends: &[char]| message.split_once(key)?.1.split(ends).next();
        if message.starts_with("DHCP4_PACKET_RECEIVED ") {
            let request = (value(" tid=", &[':'])?.to_owned(), value("[hwtype=1 ", &[']'])?.parse().ok()?);
            self.requests.truncate(OPEN_REQUESTS);
            self.requests.push_front(request);
            return None;
        }
        let is_suppressed = message.starts_with("DHCP4_PACKET_DROP_") && message.contains("special class 'DROP'");
        let transaction =
            value(" transid=", &[',']).or_else(|| value(" tid=", &[',', ':'])).filter(|_| is_suppressed)?;
        self.requests.iter().find(|(id, _)| id == transaction).map(|(_, mac)| (*mac, at))
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, io::Write as _};

    use super::*;

    /// Lines as Kea 2.2.0 writes them.
    fn received(client: u8) -> String {
        format!(
            "1000 DHCP4_PACKET_RECEIVED [hwtype=1 02:00:00:00:00:0{client}], cid=[no info], tid=0xa{client}: DHCPDISCOVER \
             (type 1) received from 0.0.0.0 to 255.255.255.255 on interface e0\n"
        )
    }

    fn dropped(client: u8) -> String {
        format!(
            "2000 DHCP4_PACKET_DROP_0013 dropped as member of the special class 'DROP' after host reservation lookup: \
             local_address=255.255.255.255:67, remote_address=0.0.0.0:68, msg_type=DHCPDISCOVER (1), transid=0xa{client},\n\
             options:\n  type=053, len=001: 1 (uint8)\n"
        )
    }

    #[test]
    fn only_dropped_requests_are_refusals_also_across_a_rotation() {
        let dir = tempfile::tempdir().unwrap();
        let (path, mut log) = (dir.path().join("log"), RequestLog::default());
        let refusal = |client: u8| -> Refusal {
            (format!("02:00:00:00:00:0{client}").parse().unwrap(), Timestamp::from_micros(2_000_000))
        };
        let mut file = File::create(&path).unwrap();
        let second = dropped(2);
        let (start, end) = second.split_at(40);
        write!(file, "{}{}{}{}{start}", received(1), received(2), received(3), dropped(1)).unwrap();
        assert_eq!(log.read(&path).unwrap(), [refusal(1)]);
        assert_eq!(log.read(&path).unwrap(), []);
        write!(file, "{end}{}", received(4)).unwrap();
        fs::rename(&path, dir.path().join("log.1")).unwrap();
        fs::write(&path, "\0".repeat(200_000) + "\n" + dropped(4).as_str() + dropped(5).as_str()).unwrap();
        assert_eq!(log.read(&path).unwrap(), [refusal(2), refusal(4)]);
    }
}
