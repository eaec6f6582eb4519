rules:
- {direction: ingress, action: permit, protocol: tcp, destination_ports: 22}
- {direction: egress, action: permit, protocol: tcp, source_ports: 22}
