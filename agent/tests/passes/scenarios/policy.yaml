# The policy file that keeps hosts away from the DPU's own ports.

- scenario: from a host only DHCP, BGP, ICMP and metadata reach the DPU
  start: nothing
  settings: { metadata: { listen: ["127.0.0.1:0"] } }
  steps:
    - controller: V1
      then:
        files:
          acl/installed.rules:
            - |
              -A INPUT -i vlan14 -j DROP
              -A INPUT -i vlan+ -p udp --dport 67 -j ACCEPT
              -A INPUT -i vlan+ -p tcp --dport 179 -j ACCEPT
              -A INPUT -i vlan+ -p icmp -j ACCEPT
              -A INPUT -i vlan+ -d 127.0.0.1 -p tcp --dport 0 -j ACCEPT
              -A INPUT -i vlan+ -j DROP
            - |
              -A INPUT -i vlan+ -p udp --dport 547 -j ACCEPT
              -A INPUT -i vlan+ -p tcp --dport 179 -j ACCEPT
              -A INPUT -i vlan+ -p ipv6-icmp -j ACCEPT
              -A INPUT -i vlan+ -j DROP
            - -A INPUT -i vpc_+ -j DROP
            - -A INPUT -i pf0hpf+ -j DROP
            - -A INPUT -i pf0vf+ -j DROP

- scenario: it is installed again in a new container, and when somebody changes it
  settings:
    hbn: { nv: [env, "DPU_DIR={dpu}", "{bin}/crictl", exec, "{container}", nv] }
    health: { crictl: [env, "DPU_DIR={dpu}", "{bin}/crictl"] }
  steps:
    - then: { ran: { cl-acltool: 0 } }
    - dpu: { container: { id: two } }
      files: { acl: null }
      then: { ran: { cl-acltool -i: 1 }, files: { acl/installed.rules: -j DROP }, alerts: [] }
    - files: { etc/cumulus/acl/policy.d/70-dpu-agent.rules: "" }
      then: { commands: [cl-acltool -i], files: { acl/installed.rules: -j DROP } }

- scenario: where it cannot be installed, an alert says so and stops nothing
  start: nothing
  cases:
    - no directory: { hbn: { policy_dir: "{dpu}/none" }, faults: [], why: { has: there is no directory } }
      no program: { hbn: { acltool: [/nonexistent/cl-acltool] }, faults: [], why: { has: cannot be started } }
      refused: { hbn: {}, faults: [{ on: policy, says: "Reading\nerror: no such match\n" }], why: { has: no such match } }
      refused with status 0: { hbn: {}, faults: [{ on: policy, says: "error: no\n", exit: 0 }], why: { has: "error: no" } }
  settings: { hbn: $hbn }
  steps:
    - controller: V1
      faults: $faults
      then:
        reported: V1
        alerts: [ControlPlanePolicy]
        report: { /dpu_health/alerts/0/classifications: [], /dpu_health/alerts/0/message: $why }
        # It would make NVUE's own lists fail.
        files: { etc/cumulus/acl/policy.d/70-dpu-agent.rules: null }

- scenario: a failure is tried again
  steps:
    - restart: true
      faults: [{ on: policy, times: 2 }]
      then: { alerts: [ControlPlanePolicy] }
    - then: { alerts: [], commands: [cl-acltool -i] }

- scenario: an operator's template is used unless it fails
  start: nothing
  cases:
    - good:
        text: |
          {% for section in ["[iptables]", "[ip6tables]"] %}
          {{ section|safe }}
          -A INPUT -i vlan+ -p udp --dport 123 -j ACCEPT
          -A INPUT -i vlan+,vpc_+,pf0+ -j DROP
          {% endfor %}
        installed: --dport 123
      open: { text: "[iptables]\n-A INPUT -i vlan+ -p udp --dport 123 -j ACCEPT\n", installed: -i vlan+ -j DROP }
      faulty: { text: "{{ nothing }}", installed: -i vlan+ -j DROP }
  files: { templates/hbn/host-facing.rules.j2: $text, templates/allow-losses: "" }
  settings: { templates: { dir: "{dpu}/templates" } }
  steps:
    - controller: V1
      then: { reported: V1, files: { acl/installed.rules: $installed } }
