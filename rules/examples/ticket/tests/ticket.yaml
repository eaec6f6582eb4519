at: on_failure
base: { failure.cause: BiosSetupFailed, bmc.bios_setup: "no", host.rack: r2 }
cases:
  - name: the ticket names the cause and the rack
    expect: { step: ticket, does: [{ name: site.open_ticket, args: { cause: BiosSetupFailed, rack: r2 } }] }
  - name: the host then waits for an operator
    done: [site.open_ticket]
    expect: { step: none, wait: An operator is needed }
  - name: an operator's retry does not wait for the ticket
    facts: { requests.retry: true }
    expect: { step: none }
