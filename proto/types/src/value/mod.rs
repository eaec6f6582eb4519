//! Values that people type. Each type takes the usual spellings, in files, flags and searches alike, and prints one.

mod address;
mod error;
mod host_name;
mod mac;
mod ports;
mod time_span;
mod truth;

use serde::{Deserialize, Deserializer, de::Error as _};

pub use address::{Address, Prefix};
pub use error::ValueError;
pub use host_name::HostName;
pub use mac::MacAddress;
pub use ports::PortList;
pub use time_span::{Seconds, TimeSpan};
pub use truth::Truth;

/// Deserializes types from their text.
macro_rules! from_text {
    ($($kind:ty),+) => { $(
        impl<'de> Deserialize<'de> for $kind {
            fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                let text = String::deserialize(from)?;
                text.parse().map_err(|error: ValueError| D::Error::custom(error.about(&text)))
            }
        }
    )+ };
}

from_text!(Address, Prefix, HostName, MacAddress, PortList, TimeSpan, Truth);

#[cfg(test)]
mod tests {
    use std::{fmt::Display, str::FromStr};

    use super::*;

    fn check<T: FromStr<Err = ValueError> + Display>(canonical: &str, spellings: &[&str], invalid: &[&str]) {
        for text in spellings.iter().chain([&canonical]) {
            assert_eq!(text.parse::<T>().map(|value| value.to_string()).as_deref(), Ok(canonical), "{text}");
        }
        for text in invalid.iter().chain(&["", " ", "é"]) {
            assert!(text.parse::<T>().is_err(), "{text}");
        }
    }

    #[test]
    fn spellings_of_a_mac_address() {
        check::<MacAddress>(
            "02:00:5e:10:00:07",
            &["2:0:5e:10:0:7", "02-00-5E-10-00-07", "0200.5e10.0007", "02005E100007\u{a0}", "02005e-100007"],
            &[
                "02:00:5e:10:00",
                "02:00:5e:10:00:07:08",
                "02:00:5e:10:00:0g",
                "2005e100007",
                "2.5e10.7",
                "02::5e:10:0:7",
            ],
        );
    }

    #[test]
    fn spellings_of_an_address() {
        check::<Address>(
            "127.0.2.10",
            &["127.000.002.010", " 127.0.2.10 "],
            &["127.1", "0x7f.0.0.1", "1.2.3.256", "1.2.3.+4"],
        );
        check::<Address>("2001:db8::1", &["2001:0DB8:0::1", "[2001:db8::1]"], &["2001:db8::1/64"]);
    }

    #[test]
    fn spellings_of_a_prefix() {
        check::<Prefix>(
            "10.1.0.0/16",
            &["010.001.000.000/16", "10.1.0.0 / 16", "10.1.0.0/255.255.0.0", "10.1.0.0 255.255.0.0"],
            &["10.1.0.1/16", "10.1.0.0/33", "10.1.0.0/", "10.1.0.0/0.0.255.255", "10.1.0.0", "0.0.0.0", "::"],
        );
        check::<Prefix>("10.1.0.7/32", &["10.1.0.7"], &["10.1.0.7 0.0.0.0", "0.0.0.0 255.255.255.255"]);
        check::<Prefix>("2001:db8::7/128", &["2001:DB8::7"], &["2001:db8::", "2001:db8::/255.0.0.0"]);
    }

    #[test]
    fn spellings_of_a_port_list() {
        check::<PortList>(
            "80,443,8000-8080",
            &["80, 443, 8000 - 8080", "80 443 8000:8080", "80;443;8000–8080", "80,443,80,8000..8080"],
            &["90-80", "80-", "65536", "8,080", "http", ",", "1-2-3"],
        );
    }

    #[test]
    fn spellings_of_a_host_name() {
        check::<HostName>(
            "gpu-r07",
            &["GPU-R07", " gpu-r07\u{a0}"],
            &["-a", "a-", "a b", "a_b", "a.b", &"a".repeat(64)],
        );
    }

    #[test]
    fn spellings_of_a_truth_value() {
        check::<Truth>("true", &["True", "TRUE", "yes", "On", "1"], &["2", "maybe"]);
        check::<Truth>("false", &["False", "NO", "off", "0"], &[]);
    }

    #[test]
    fn spellings_of_a_time_span() {
        check::<TimeSpan>(
            "1h30m",
            &["90m", "1h 30m", "1.5h", "90 min", "1 hour, 30 minutes", "1H30M", "PT1H30M", "5400s"],
            &["90", "1h30", "1M", "P1M", "-1h", "h", "1,5h", "1,500s", "30m1h", "1y", "99999999999999999999d"],
        );
        check::<TimeSpan>("8d", &["1w1d", "8 days", "P8D"], &[]);
    }
}
