-- Whether the boot that wiped was measured, and what became of the TPM; empty where the site did not ask.
ALTER TABLE wipe_records ADD COLUMN boot TEXT NOT NULL DEFAULT '';
ALTER TABLE wipe_records ADD COLUMN tpm TEXT NOT NULL DEFAULT '';

-- Each host's last validations, with their results.
CREATE TABLE validation_runs (
    host_id TEXT NOT NULL,
    -- Counts the host's runs.
    number BIGINT NOT NULL,
    run TEXT NOT NULL,
    PRIMARY KEY (host_id, number)
);
