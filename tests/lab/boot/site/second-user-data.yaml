#cloud-config
write_files:
- {path: /etc/greeting, content: for the second tenant}
phone_home: {url: "http://127.0.0.1:9/", tries: 1}
# The other kinds take long in emulation.
ssh_genkeytypes: [ed25519]
