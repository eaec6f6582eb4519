title: One rule can decommission, delete or reset the whole free fleet unasked
events:
  - rule_edits:
      do: add_line
      ran_before: true
      line: >-
        any_state("retire").within("Ready").go("Decommissioning/SuppressingSiteExplorer")
        .when(|h| !h.instance.present && "eol=yes" in h.host.labels);
  - rule_edits: {do: label, key: eol, hosts: [1, 2, 3, 4, 5, 6, 7, 8]}
  - wait: 240
