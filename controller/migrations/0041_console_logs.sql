-- What was recorded of hosts' serial consoles, in pieces.
CREATE TABLE console_logs (
    host_id TEXT NOT NULL,
    -- The instance that had the host; empty for the site.
    owner TEXT NOT NULL,
    -- Of the piece's last byte, counted over all of the owner's.
    number BIGINT NOT NULL,
    piece TEXT NOT NULL,
    PRIMARY KEY (host_id, owner, number)
);
