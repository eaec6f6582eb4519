-- Packs that were tried on some hosts first. Only the newest one can be running.
CREATE TABLE canaries (
    number BIGINT NOT NULL PRIMARY KEY,
    hash TEXT NOT NULL REFERENCES rule_packs (hash),
    -- The pack that was active when it began.
    base TEXT NOT NULL,
    plan TEXT NOT NULL,
    -- Ids with blanks between them: its hosts, and those of them that were in trouble before.
    hosts TEXT NOT NULL,
    excused TEXT NOT NULL,
    started_at BIGINT NOT NULL,
    author TEXT NOT NULL,
    message TEXT NOT NULL,
    -- NULL while it runs.
    ending TEXT
);

ALTER TABLE rule_pack_uses ADD COLUMN author TEXT NOT NULL DEFAULT '';
ALTER TABLE rule_pack_uses ADD COLUMN message TEXT NOT NULL DEFAULT '';
