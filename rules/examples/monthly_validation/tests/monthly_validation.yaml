at: while_idle
cases:
  - name: a host that has been idle for 30 days is validated
    facts: { state.elapsed: 2592000 }
    expect: { step: monthly_validation }
  - name: until then it is on offer
    facts: { state.elapsed: 2591999 }
    expect: { step: none, offered: true }
