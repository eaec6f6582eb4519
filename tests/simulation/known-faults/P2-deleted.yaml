title: One rule can delete the whole free fleet unasked
shows:
  - {check: free_fleet, says: ["any more: unknown to the site"]}
events:
  - rule_edits:
      do: add_line
      line: any_state("retire").within("Ready").go("ForceDeletion").when(|h| "eol=yes" in h.host.labels);
  - rule_edits: {do: label, key: eol, hosts: [1, 2, 3, 4, 5, 6, 7, 8]}
  - wait: 240
