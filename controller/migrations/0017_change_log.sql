-- What the last commits on PostgreSQL have changed, for standbys: ids of hosts and of VPCs, with blanks between them.
CREATE TABLE change_log (
    number BIGINT NOT NULL PRIMARY KEY,
    -- Random, so that a restored database that has reached the same number again is recognised.
    id TEXT NOT NULL,
    hosts TEXT NOT NULL,
    vpcs TEXT NOT NULL
);
INSERT INTO change_log (number, id, hosts, vpcs) VALUES (0, CAST(RANDOM() AS TEXT), '', '');
