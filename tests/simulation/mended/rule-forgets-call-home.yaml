title: An action that counts as harmless takes a running server back to `provisioning`, until it next boots
events:
  - tenants: {do: create_server, tenant: amber, name: web, image: true}
  - rest
  - rule_edits:
      do: add_line
      ran_before: true
      line: >-
        any_state("tidy").within("Assigned/Ready").wait("Tidying up")
        .when(|h| h.action_age("instance.clear_custom_ipxe").or(hours(1)) >= minutes(2))
        .does("instance.clear_custom_ipxe");
  - wait: 150
  - rule_edits: {do: take_back}
  - rest
