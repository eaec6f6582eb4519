//! The shipped rules are built in, and the macro that includes them does not notice new files.

fn main() {
    println!("cargo::rerun-if-changed=../../rules/managed_host");
    println!("cargo::rerun-if-changed=../../rules/released");
}
