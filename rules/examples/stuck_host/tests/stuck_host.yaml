at: when_stuck
base: { host.stuck_reason: The BMC does not answer }
cases:
  - name: the BMC is restarted first
    expect: { step: restart_bmc, does: [redfish.bmc_reset] }
  - name: the host then gets some time
    asked: 1
    expect: { step: patience }
  - name: the ticket says why it is still stuck
    asked: 1
    waited: 900
    expect: { step: stuck_ticket, does: [{ name: site.report_stuck_host, args: { reason: The BMC does not answer } }] }
