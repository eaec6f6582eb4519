title: A backup from before a hand-over has the site disconnect and restart the tenant who already runs there
shows:
  - {check: harm, says: ["is interrupted unasked", "after the database has gone back to before its hand-over"]}
  - {check: harm, says: ["is cut off from its network", "after the database has gone back to before its hand-over"]}
events:
  - tenants: {do: create_server, tenant: amber, name: web}
  - recovery: {do: back_up}
  - wait: 210
  - recovery: {do: restore}
  - wait: 60
  - recovery: {do: recover}
  - wait: 90
  - recovery: {do: resume}
  - wait: 540
