//! The scenarios of `scenarios/`, one test a file.

use crate::scenario::play_all;

/// A test for each file, by its name.
macro_rules! files {
    ($($name:ident),* $(,)?) => {
        $(#[test]
        fn $name() {
            play_all(include_str!(concat!("scenarios/", stringify!($name), ".yaml")));
        })*

        #[test]
        fn every_file_is_played() {
            let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/passes/scenarios");
            let files = std::fs::read_dir(directory).unwrap().map(|file| file.unwrap().file_name());
            let mut names: Vec<String> = files.map(|name| name.into_string().unwrap()).collect();
            names.sort();
            assert_eq!(names, [$(concat!(stringify!($name), ".yaml")),*]);
        }
    };
}

files!(
    answering, asking, drifting, following, killed, mending, orders, policy, ports, probing, refusing, releases, rest,
    silence, trials, unverified, uplinks
);
