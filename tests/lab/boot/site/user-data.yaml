#cloud-config
write_files:
- {path: /etc/greeting, content: from user data}
# The other kinds take long in emulation.
ssh_genkeytypes: [ed25519]
