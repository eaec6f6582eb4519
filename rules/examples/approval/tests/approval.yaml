at: before_hand_over
base: { instance.tenant: acme }
cases:
  - name: the service is asked about the tenant
    expect: { step: approval, does: [{ name: site.approve, args: { tenant: acme } }] }
  - name: an approved tenant gets the host
    done: [site.approve]
    expect: { step: none }
  - name: a refused tenant does not
    refused: [site.approve]
    expect: { step: approval, does: [], alerts: [StepRefused] }
  - name: an approval that is late raises an alert, and does not pass
    waited: 14400
    expect: { step: approval, alerts: [StepOverdue] }
  - name: the tenant can withdraw its request
    facts: { instance.deletion_requested: true }
    expect: { step: none }
