// A host with the label `firmware=pinned` gets no automatic update.
extends("0.7.0");

fn firmware_is_pinned(h) {
    "firmware=pinned" in h.host.labels
}
