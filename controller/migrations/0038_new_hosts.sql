-- Hosts that are still in their first setup are new: at a site with the boot service, their disks are wiped. A host that
-- was taken over, has been Ready, or whose history is no longer complete is not.

INSERT INTO findings (machine_id, name, value, at)
SELECT id, 'host.is_new', 'true', added_at FROM hosts
WHERE state <> 'Ready'
AND NOT EXISTS (SELECT 1 FROM instances WHERE instances.host_id = hosts.id)
AND NOT EXISTS (SELECT 1 FROM events WHERE events.machine_id = hosts.id AND events.kind = 'cleaned')
AND NOT EXISTS (
    SELECT 1 FROM history WHERE history.host_id = hosts.id AND (history.from_state = 'Ready' OR history.number >= 250)
);
