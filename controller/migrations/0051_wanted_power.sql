-- The findings `power.off_by_operator` and `power.off_by_tenant` say who wants a host off. A host gets one of them if its
-- last power command has turned it off, and its BMC has not shown it as on since.

-- An operator's power-off has left one of three traces: a free host that is off, a finding on a rented host, or a counter
-- on a busy one.
INSERT INTO findings (machine_id, name, value, at)
SELECT hosts.id, 'power.off_by_operator', '{}', commands.at
FROM hosts JOIN findings AS commands ON commands.machine_id = hosts.id
WHERE commands.name = 'bmc.last_power_request' AND commands.value = '"off"'
    AND NOT EXISTS (
        SELECT 1 FROM findings AS readings
        WHERE readings.machine_id = hosts.id AND readings.name = 'bmc.power' AND readings.value = '"on"'
            AND readings.at > commands.at
    )
    AND (
        hosts.state = 'Ready'
        OR hosts.counters LIKE '%"operator_power_offs":%'
        OR (
            hosts.state = 'Assigned/Ready'
            AND hosts.id IN (SELECT machine_id FROM findings WHERE name = 'server.operator_stop')
        )
    );

INSERT INTO findings (machine_id, name, value, at)
SELECT hosts.id, 'power.off_by_tenant', '{}', commands.at
FROM hosts JOIN findings AS commands ON commands.machine_id = hosts.id
WHERE commands.name = 'bmc.last_power_request' AND commands.value = '"off"'
    AND hosts.state = 'Assigned/Ready'
    AND hosts.id IN (SELECT host_id FROM instances WHERE deletion_requested_at IS NULL)
    AND hosts.id NOT IN (SELECT machine_id FROM findings WHERE name = 'power.off_by_operator')
    AND NOT EXISTS (
        SELECT 1 FROM findings AS readings
        WHERE readings.machine_id = hosts.id AND readings.name = 'bmc.power' AND readings.value = '"on"'
            AND readings.at > commands.at
    );

DELETE FROM findings WHERE name = 'server.operator_stop';

-- The counter can be the first, a later or the only one. After several power-offs it is higher, and the rules end it.
UPDATE hosts
SET counters = REPLACE(
    REPLACE(REPLACE(counters, '"operator_power_offs":1,', ''), ',"operator_power_offs":1}', '}'),
    '{"operator_power_offs":1}', '{}'
)
WHERE counters LIKE '%"operator_power_offs":1%';
