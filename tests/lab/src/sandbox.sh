#!/bin/sh
# Process 1 of the lab: runs the command in its arguments with an empty /run, and copies the lab's files to $LAB_FILES.
set -eu
mount -t tmpfs -o mode=755 run /run
# FRR keeps buffers there.
mount -t tmpfs tmp /var/tmp
mkdir /run/lab
status=0
TMPDIR=/run/lab "$@" || status=$?
cd /run/lab
# Files of daemons that still run may vanish meanwhile.
find . -type f -exec cp --parents -t "$LAB_FILES" {} + 2>/dev/null || true
echo "$status" >"$LAB_FILES/status"
