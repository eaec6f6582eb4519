#!/usr/bin/env bash
# Makes the Debian package of dpf-worker in target/debian. Needs cargo-deb.
# Usage: controller/dpf/package.sh [OPTION OF CARGO-DEB…]   (PROGRAMS: a directory that has the worker, built already)
set -euo pipefail
cd "$(dirname "$0")"
export CARGO_TARGET_DIR=$PWD/../../target
if [ -z "${PROGRAMS:-}" ]; then
    cargo build --release --locked
    PROGRAMS=$CARGO_TARGET_DIR/release
fi
install -D "$PROGRAMS/dpf-worker" "$CARGO_TARGET_DIR/package/dpf-worker/dpf-worker"
cargo deb --no-build "$@"
