title: After a restore, an instance is ready while its host is left in the installer
events:
  - tenants: {do: create_server, tenant: amber, name: a, host: 6, image: true}
  - rest
  - wait: 20
  - recovery: {do: back_up}
  - tenants: {do: reinstall, tenant: amber, name: a}
  # The installer has booted by then, and has not reported. That also depends on the random numbers that were drawn before.
  - wait: 130
  - recovery: {do: restore}
