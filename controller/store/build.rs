//! The migrations are built into the program, and cargo does not notice a new file among them by itself.

fn main() {
    println!("cargo::rerun-if-changed=../migrations");
}
