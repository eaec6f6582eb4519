at: before_offer
base: { host.labels: [burn_in=yes] }
cases:
  - name: a host is not offered during its burn-in
    expect: { step: burn_in, does: [site.burn_in], offered: false }
  - name: it is offered afterwards
    done: [site.burn_in]
    expect: { offered: true }
  - name: a host fails with its burn-in
    refused: [site.burn_in]
    expect: { go: Failed, failure: StepRefused, offered: false }
  - name: a host without the label is offered at once
    facts: { host.labels: [] }
    expect: { offered: true }
