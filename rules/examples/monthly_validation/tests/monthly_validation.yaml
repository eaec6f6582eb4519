at: while_idle
cases:
  - name: a free host is validated after 30 days
    waited: 2592000
    expect: { step: monthly_validation }
  - name: until then it is on offer
    waited: 2591999
    expect: { step: none, offered: true }
