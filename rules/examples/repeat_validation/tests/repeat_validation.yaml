at: on_failure
base: { failure.cause: MachineValidation }
cases:
  - name: the first failure is repeated
    expect: { step: repeat_validation }
  - name: so is the second
    asked: 1
    expect: { step: repeat_validation }
  - name: the third stays
    asked: 2
    expect: { wait: "" }
