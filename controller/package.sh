#!/usr/bin/env bash
# Makes the Debian package of site-controller and sitectl in target/debian. Needs cargo-deb and help2man, and mdBook 0.5
# for the manual with its search.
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
if command -v mdbook >/dev/null; then
    mdbook build docs --dest-dir "$PWD/$stage/book"
else
    echo "controller/package.sh: mdbook is not installed, so the package has the manual only as Markdown" >&2
    # cargo-deb refuses a pattern that matches no file.
    mkdir "$stage/book"
    echo "This package was built without mdBook. The manual is in ../docs." >"$stage/book/README"
fi
cd controller
cargo deb --package controller --no-build "$@"
