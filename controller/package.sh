#!/usr/bin/env bash
# Makes the Debian package of site-controller and sitectl in target/debian. Needs cargo-deb and help2man.
# Usage: controller/package.sh [OPTION OF CARGO-DEB…]   (PROGRAMS: a directory that has both, built already)
set -euo pipefail
cd "$(dirname "$0")/.."
if [ -z "${PROGRAMS:-}" ]; then
    cargo build --profile dist --locked --package controller --bins
    PROGRAMS=${CARGO_TARGET_DIR:-target}/dist
fi
# Where `[package.metadata.deb]` of Cargo.toml finds what is generated.
stage=target/package/site-controller
rm -rf "$stage"
mkdir -p "$stage/man1"
cp "$PROGRAMS"/{site-controller,sitectl} "$stage"
for shell in bash zsh fish; do "$stage/sitectl" completions $shell >"$stage/sitectl.$shell"; done
"$stage/sitectl" man "$stage/man1"
help2man --no-info --section 8 --name "moves the hosts of a site by rules" "$stage/site-controller" >"$stage/site-controller.8"
gzip -9n "$stage"/man1/*.1 "$stage/site-controller.8"
cd controller
cargo deb --package controller --no-build "$@"
