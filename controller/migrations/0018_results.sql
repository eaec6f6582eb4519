-- The action and the stay that a result belongs to, as JSON. Nobody knows that of existing rows; they count, since what an
-- action had made stale was deleted.
ALTER TABLE findings ADD COLUMN origin TEXT;
ALTER TABLE events ADD COLUMN origin TEXT;
-- When an action last made the fact stale, and whether it has been unknown since.
ALTER TABLE findings ADD COLUMN asked_at BIGINT;
ALTER TABLE findings ADD COLUMN awaited BIGINT NOT NULL DEFAULT 0;

-- The task of a discovery image is a work order now, which the host's next evaluation offers.
DELETE FROM findings WHERE name = 'told.scout';
