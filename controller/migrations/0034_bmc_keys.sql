-- The TLS key that each BMC presented at first contact, or that was accepted since.
CREATE TABLE bmc_keys (
    -- Scheme, host and port.
    bmc TEXT NOT NULL PRIMARY KEY,
    -- `sha256:` and the hash of the public key, in hexadecimal.
    trusted TEXT NOT NULL,
    trusted_at BIGINT NOT NULL,
    -- Another key that it presents, and since when.
    presented TEXT,
    presented_at BIGINT,
    -- The controller has reset or updated it: a new key is trusted until then.
    may_change_until BIGINT
);

-- A site that has run before only warns of changed keys, unless its configuration says otherwise.
INSERT INTO site_notes (name, value) SELECT 'predates_bmc_keys', ''
WHERE EXISTS (SELECT 1 FROM rule_pack_uses) OR EXISTS (SELECT 1 FROM hosts);
