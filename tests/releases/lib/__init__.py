"""What `check` and `freeze` share. See docs/upgrade.md."""
