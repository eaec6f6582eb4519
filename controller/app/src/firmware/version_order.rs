//! The order of two firmware versions, where their texts show it. Pure.
//!
//! Vendors count in numbers (`2.14.1`), on in letters (`2.2b`) and in hexadecimal (`96.00.A6.00.01`). A wrong guess would
//! downgrade a fleet, so versions that can be read in two ways with different results have no order.

use std::cmp::Ordering;

/// Vendors disagree on whether a version with such an addition comes before or after the one without it.
const PRERELEASES: [&str; 5] = ["alpha", "beta", "dev", "pre", "rc"];
/// These words in front of a version name no family.
const LABELS: [&str; 6] = ["", "v", "ver", "version", "bios", "date:"];
/// A longer version without any separator is the id of a build.
const LONGEST_MAJOR: usize = 3;

/// Compares an installed version with a wanted one. Returns `None` if their order is not known.
pub(super) fn order(installed: &str, wanted: &str) -> Option<Ordering> {
    if installed.trim().eq_ignore_ascii_case(wanted.trim()) {
        return Some(Ordering::Equal);
    }
    let left = Version::parse(installed)?;
    let right = Version::parse(wanted)?;
    if !agree(&left.family, &right.family) || left.is_build_id() != right.is_build_id() {
        return None;
    }
    match order_of_fields(&left, &right)? {
        Ordering::Equal if !agree(&left.remarks, &right.remarks) => None,
        known => Some(known),
    }
}

/// A catalogue may leave out what a BMC writes around a version.
fn agree(left: &[String], right: &[String]) -> bool {
    left.is_empty() || right.is_empty() || left == right
}

/// `P79 v1.45 (12/06/2017)` has the family `p79`, the fields `1` and `45`, and a date as its remark.
struct Version<'a> {
    family: Vec<String>,
    fields: Vec<&'a str>,
    remarks: Vec<String>,
}

fn is_digit(letter: char) -> bool {
    letter.is_ascii_digit()
}

impl<'a> Version<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let words: Vec<&str> = text.split([' ', '(', ')', ',']).filter(|word| !word.is_empty()).collect();
        let dotted = words.iter().position(|word| word.contains('.') && word.contains(is_digit));
        let at = dotted.or_else(|| words.iter().position(|word| word.contains(is_digit)))?;
        let (before, rest) = words.split_at_checked(at)?;
        let (word, mut after) = rest.split_first()?;
        let (prefix, number) = split_prefix(word);
        let mut fields: Vec<&str> = number.split(['.', '-', '_', '+']).collect();
        if let [label, build, others @ ..] = after
            && label.eq_ignore_ascii_case("build")
        {
            fields.push(build);
            after = others;
        }
        let mut family: Vec<String> = before.iter().chain([&prefix]).map(|word| word.to_lowercase()).collect();
        // Supermicro writes the date first.
        family.retain(|word| !LABELS.contains(&word.as_str()) && !word.contains('/'));
        Some(Self { family, fields, remarks: after.iter().map(|word| word.to_lowercase()).collect() })
    }

    fn is_build_id(&self) -> bool {
        matches!(self.fields.as_slice(), [only] if only.len() > LONGEST_MAJOR)
    }

    /// Supermicro writes two numbers, and may add a small letter.
    fn counts_in_letters(&self) -> bool {
        matches!(self.fields.as_slice(), [_, minor] if !minor.contains(char::is_uppercase))
    }

    /// GPUs and power supplies write a row of bytes.
    fn counts_in_bytes(&self) -> bool {
        self.fields.len() > 2 && self.fields.iter().all(|field| field.len() == 2)
    }
}

/// Splits `BF-24.10-17` into `BF` and `24.10-17`, and takes the `v` from `v1.45`.
fn split_prefix(word: &str) -> (&str, &str) {
    let prefix = word.split_once('.').and_then(|(front, _)| front.rsplit_once(['-', '_']));
    let prefix = prefix.map_or("", |(prefix, _)| prefix);
    let number = word.strip_prefix(prefix).unwrap_or(word);
    (prefix, number.trim_start_matches(['-', '_', 'v', 'V']))
}

fn order_of_fields(left: &Version<'_>, right: &Version<'_>) -> Option<Ordering> {
    for (one, other) in left.fields.iter().zip(&right.fields) {
        if one.eq_ignore_ascii_case(other) {
            continue;
        }
        let known = match (order_in_letters(one, other), order_in_hexadecimal(one, other)) {
            (Some(letters), Some(hexadecimal)) if letters == hexadecimal => letters,
            (Some(letters), Some(_)) if left.counts_in_letters() && right.counts_in_letters() => letters,
            (Some(_), Some(hexadecimal)) if left.counts_in_bytes() && right.counts_in_bytes() => hexadecimal,
            (Some(only), None) | (None, Some(only)) => only,
            (Some(_), Some(_)) | (None, None) => return None,
        };
        if known.is_ne() {
            return Some(known);
        }
    }
    let common = left.fields.len().min(right.fields.len());
    let mut further = left.fields.iter().skip(common).chain(right.fields.iter().skip(common));
    match further.find(|field| !field.trim_matches('0').is_empty()) {
        None => Some(Ordering::Equal),
        Some(field) if PRERELEASES.iter().any(|word| field.to_lowercase().starts_with(word)) => None,
        Some(_) => Some(left.fields.len().cmp(&right.fields.len())),
    }
}

fn order_in_hexadecimal(left: &str, right: &str) -> Option<Ordering> {
    if left.len() != right.len() {
        return None;
    }
    let number = |field: &str| u16::from_str_radix(field.trim_start_matches("0x"), 16).ok();
    Some(number(left)?.cmp(&number(right)?))
}

fn order_in_letters(left: &str, right: &str) -> Option<Ordering> {
    let left = Field::parse(left)?;
    let right = Field::parse(right)?;
    if left.words != right.words {
        return None;
    }
    Some(left.numbers.cmp(&right.numbers).then(left.letter.cmp(&right.letter)))
}

/// `U8E122J` has the numbers 8 and 122, each after its word, and the last letter `j`.
#[derive(Default)]
struct Field {
    words: Vec<String>,
    numbers: Vec<u64>,
    letter: Option<char>,
}

impl Field {
    fn parse(text: &str) -> Option<Self> {
        if !text.chars().all(|letter| letter.is_ascii_alphanumeric()) {
            return None;
        }
        let mut field = Self::default();
        let mut rest = text;
        while let Some(start) = rest.find(is_digit) {
            let (word, from_number) = rest.split_at_checked(start)?;
            rest = from_number.trim_start_matches(is_digit);
            field.words.push(word.to_lowercase());
            field.numbers.push(from_number.strip_suffix(rest)?.parse().ok()?);
        }
        match rest.parse::<char>() {
            Ok(letter) => field.letter = Some(letter.to_ascii_lowercase()),
            Err(_) if rest.is_empty() => {}
            Err(_) => field.words.push(rest.to_lowercase()),
        }
        Some(field)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_vendors_versions_are_in_their_order() {
        let rising: &[&[&str]] = &[
            &["2.1", "2.2", "2.2a", "2.2b", "2.3", "2.10", "9"],
            &["BIOS Date: 12/05/2022 Ver 1.4", "1.4a", "BIOS Date: 01/20/2024 Ver 2.1"],
            &["1.8.2", "1.13.2", "1.13.2.1"],
            &["6.00.30.00", "7.10.30.00", "7.20.10.05"],
            &["P79 v1.45 (12/06/2017)", "P79 v1.50 (01/02/2018)", "2.10"],
            &["11.2.0 Build 9", "11.2.0 Build 44"],
            &["24.07-14", "BF-24.10-9", "BF-24.10-17"],
            &["24.12-8", "25.01-9", "25.01-C", "25.01-D"],
            &["GH200-24.05-2", "24.06-1"],
            &["96.00.30.00.01", "96.00.9F.00.01", "96.00.A6.00.01", "97.00.6C.00.03", "97.00.72.00.00"],
            &["00.1D.9C", "00.2A.2B"],
            &["0.00", "0.1A", "0.1C", "1.1C"],
            &["01.03.0136.0000_n01", "01.03.0262.0000_n04", "01.04.0026.0000_n04"],
            &["0ACTV_00.01.012", "0ACTV_00.01.022"],
            &["GDC6602Q", "GDC7502Q"],
            &["4301A56", "4301A70"],
            &["U8E122J", "U8E122K", "U8E124A"],
            &["0x11", "0x30"],
        ];
        for versions in rising {
            for (at, one) in versions.iter().enumerate() {
                for (other_at, other) in versions.iter().enumerate() {
                    assert_eq!(order(one, other), Some(at.cmp(&other_at)), "{one} and {other}");
                }
            }
        }
    }

    #[test]
    fn a_spelling_makes_no_other_version() {
        for (one, other) in [
            ("BF-24.10-17", "24.10-17"),
            ("22.00.6", "22.0.6"),
            ("2.1", "v2.1.0"),
            ("2.2B", "2.2b"),
            ("2.72 Sep 04 2022", "iLO 5 v2.72"),
        ] {
            assert_eq!([order(one, other), order(other, one)], [Some(Ordering::Equal); 2], "{one} and {other}");
        }
    }

    #[test]
    fn an_order_is_not_guessed() {
        for (one, other) in [
            ("unknown", "1.0"),
            ("N/A", "1.0"),
            ("-*", "1.0"),
            ("0.3C", "0.17"),
            ("2.0-rc1", "2.0"),
            ("A42 v2.60", "U54 v1.40"),
            ("U8E122J", "1.51"),
            ("01300524", "2.1"),
            ("MPK7625Q", "GDC7502Q"),
            ("12/05/2022", "01/20/2024"),
            ("1.0-ab12cd3", "1.0-f00ba47"),
            ("0x00 0x10 0x01 0x0f", "0x00 0x0b 0x03 0x04"),
        ] {
            assert_eq!([order(one, other), order(other, one)], [None; 2], "{one} and {other}");
        }
    }
}
