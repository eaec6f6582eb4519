-- Lines that no decision needs any more. They are shown to people, but not kept in memory.
ALTER TABLE actions ADD COLUMN archived BIGINT NOT NULL DEFAULT 0;
CREATE INDEX current_actions ON actions (host_id, number) WHERE archived = 0;
