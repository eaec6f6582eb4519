-- Each host's last hardware inventory, and the disks that a cleaning has to account for.
CREATE TABLE host_hardware (
    host_id TEXT NOT NULL PRIMARY KEY,
    hardware TEXT NOT NULL
);

-- What became of each disk in each cleaning. Rows outlive the instance and the host.
CREATE TABLE wipe_records (
    number BIGINT NOT NULL PRIMARY KEY,
    at BIGINT NOT NULL,
    host_id TEXT NOT NULL,
    host_name TEXT NOT NULL,
    -- The last instance that the host had before; empty for none.
    instance_id TEXT NOT NULL,
    tenant TEXT NOT NULL,
    -- The disk's serial in upper case, for searches.
    serial TEXT NOT NULL,
    disk TEXT NOT NULL,
    result TEXT NOT NULL,
    method TEXT NOT NULL,
    verified_samples BIGINT NOT NULL,
    detail TEXT NOT NULL
);
CREATE INDEX wipe_records_by_host ON wipe_records (host_id, number);
CREATE INDEX wipe_records_by_host_name ON wipe_records (host_name, number);
CREATE INDEX wipe_records_by_instance ON wipe_records (instance_id, number);
CREATE INDEX wipe_records_by_serial ON wipe_records (serial, number);
