-- Hosts that are listed, but whose BMCs are not found yet. Their credentials are in the login file.
CREATE TABLE expected_hosts (
    name TEXT NOT NULL PRIMARY KEY,
    -- Its description, as JSON.
    spec TEXT NOT NULL,
    changed_at BIGINT NOT NULL,
    -- Why it is not a host yet.
    reason TEXT NOT NULL
);

-- The logins that discovery has tried, so that repeated runs do not lock an account.
CREATE TABLE login_attempts (
    bmc TEXT NOT NULL,
    -- Where the credentials are from; nothing that is derived from them.
    source TEXT NOT NULL,
    attempted_at BIGINT NOT NULL,
    -- `unknown`, `refused` or `accepted`.
    outcome TEXT NOT NULL,
    PRIMARY KEY (bmc, source, attempted_at)
);
