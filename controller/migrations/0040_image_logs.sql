-- The methods that a disk offered and did not carry out, as a JSON list.
ALTER TABLE wipe_records ADD COLUMN refused TEXT NOT NULL DEFAULT '[]';

-- The last lines that the site's image has written to each host's console. A row has those of one report.
CREATE TABLE image_logs (
    host_id TEXT NOT NULL,
    -- Of the row's last line, counted over all of the host's.
    number BIGINT NOT NULL,
    at BIGINT NOT NULL,
    source TEXT NOT NULL,
    lines TEXT NOT NULL,
    PRIMARY KEY (host_id, number)
);
