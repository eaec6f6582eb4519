base: { sensors.leaks: [leak_detector ColdPlate] }
cases:
  - name: a free host that leaks is turned off
    at: while_idle
    expect: { step: leak_free, does: [db.request_power_off] }
  - name: so is a rented one
    at: while_rented
    expect: { step: leak_rented, does: [db.request_power_off] }
  - name: a host is turned off before its offer
    at: before_offer
    expect: { step: leak_new }
  - name: and before its wipe
    at: before_wipe
    expect: { step: leak_released }
  - name: and while it waits for a repair
    at: on_failure
    expect: { step: leak_failed }
  - name: a dry host stays on
    at: while_rented
    facts: { sensors.leaks: [] }
    expect: { step: none }
