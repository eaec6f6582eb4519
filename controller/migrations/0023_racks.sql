ALTER TABLE hosts ADD COLUMN rack TEXT;
CREATE INDEX hosts_by_rack ON hosts (rack) WHERE rack IS NOT NULL;

-- Health reports that count for all hosts in a rack.
CREATE TABLE rack_reports (
    rack TEXT NOT NULL,
    source TEXT NOT NULL,
    mode TEXT NOT NULL,
    report TEXT NOT NULL,
    PRIMARY KEY (rack, source)
);
