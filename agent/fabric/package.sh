#!/usr/bin/env bash
# Makes the Debian package of fabric-agent in target/debian. Needs cargo-deb and help2man.
# Usage: agent/fabric/package.sh [OPTION OF CARGO-DEB…]   (PROGRAMS: a directory that has the agent, built already)
set -euo pipefail
cd "$(dirname "$0")/../.."
if [ -z "${PROGRAMS:-}" ]; then
    cargo build --package agent --bin fabric-agent --profile agent
    PROGRAMS=${CARGO_TARGET_DIR:-target}/agent
fi
# Where the variant `fabric` of Cargo.toml finds what is generated.
stage=target/package/fabric-agent
rm -rf "$stage"
mkdir -p "$stage"
cp "$PROGRAMS/fabric-agent" "$stage"
help2man --no-info --section 8 --name "keeps a site's InfiniBand partitions" "$stage/fabric-agent" | gzip -9n >"$stage/fabric-agent.8.gz"
cd agent
cargo deb --package agent --variant fabric --no-build "$@"
