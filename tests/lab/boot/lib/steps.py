"""What an operator and a tenant do, and what has to come of it. Each step goes on where the one before has ended."""

import os
import secrets
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from . import console, images, machine, site
from .doings import (
    ADDRESS,
    MARK,
    check_last_cycle,
    digest,
    fetch,
    instance_state,
    ssh,
    start_controller,
    wait_until_free,
    wipes,
)
from .machine import FACTS, MIB
from .shell import HERE, attempt, check, run, say, show
from .site import HOST, OUTSIDE, PUBLIC_ADDRESS, SERVICES
from .watch import Watch

SERVED = Path("www/debian.qcow2")
BOOTS_BEFORE_RELEASE = Path("boots")
TYPED = "typed-by-acme"


def new_site(watch: Watch) -> None:
    """a new site without hosts, and a machine with old data on its drives"""
    site.wire()
    machine.create()
    console.start_bmc()
    site.create()
    start_controller(watch)
    check(machine.is_on_a_drive(machine.OLD_DATA), "the drives' files hold old data")


def discover(watch: Watch) -> None:
    """a line of a delivery sheet is found and paired with its DPU"""
    header = "Name;Serial;BMC MAC;BMC User;BMC Password"
    sheet = f"{header}\n{HOST};{FACTS['serial']};{FACTS['bmc_mac']};{os.environ['BMC_USER']};"
    say(f"$ cat sheet.csv\n{sheet}…")
    site.write_secret(Path("sheet.csv"), f"{sheet}{os.environ['BMC_PASSWORD']}\n")
    show(SERVICES, "sitectl host create --file sheet.csv")
    show(SERVICES, "sitectl host discover 10.180.61.100/30 --http")
    host = site.host()
    check((host.get("serial"), host.get("dpus")) == (FACTS["serial"], 1), "the site has the host, with one DPU")
    (dpu,) = site.ask("dpu status")["dpus"]
    say(f"the lab starts the agent of {dpu['name']} with a token of `sitectl dpu token`")
    site.start_agent(dpu["machine_id"], run(SERVICES, f"sitectl dpu token {HOST}"))


def ready(watch: Watch) -> None:
    """the host boots the discovery image; its firmware is approved; it is wiped and tested, and becomes Ready"""
    watch.until("its boot is measured", lambda: watch.state in ("HostInit/Measuring/PendingBundle", "Failed"))
    check("pending bundle" in show(SERVICES, f"sitectl host attestation {HOST}"), "only its firmware is unknown")
    approve("ovmf")
    wait_until_free(watch)
    check(boots_of_wipes() == ["measured"] * 2, "the boot that has wiped was measured, and has cleared the TPM")
    show(SERVICES, f"sitectl host validations {HOST}")
    results = site.ask(f"host validations {HOST}")["runs"][0]["results"]
    passed = [result["test"] for result in results if result["outcome"] == "passed"]
    check({"disks", "memory"} <= set(passed), "its disks and its memory have passed")
    expected = [("NVME0001", "wiped", ""), ("NVME0002", "wiped", "")]
    check(sorted(wipes()) == expected, "the wipes are recorded with the drives' serial numbers")
    check(not machine.is_on_a_drive(machine.OLD_DATA), "the old data is nowhere in the drives' files")
    check("NVME0002" in show(SERVICES, f"sitectl host image-log {HOST}"), "the image's log has reached the controller")


def bios(watch: Watch) -> None:
    """the catalogue gets a newer BIOS; the host boots with it, and waits until its bundle is approved"""
    # The new controller can restart the host before it first answers the lab.
    before = machine.boots()
    site.SETTINGS.write_text(site.SETTINGS.read_text().replace("# catalogue =", "catalogue ="))
    site.CONTROLLER.kill()
    start_controller(watch)
    watch.until("it is withheld while it boots", lambda: "FirmwareUnproven" in watch.host.get("withheld", ""))
    watch.until("its boot is measured", lambda: watch.state in ("Measuring/PendingBundle", "Failed"))
    verdict = show(SERVICES, f"sitectl host attestation {HOST}")
    check("the site has installed uefi 2.10" in verdict, "PCR 0 has changed, and the verdict names the site's update")
    watch.until("the update names the bundle", lambda: f"sitectl host bundle {HOST}" in awaited_proofs())
    show(SERVICES, "sitectl firmware list")
    approve("ovmf-2.10")
    wait_until_free(watch)
    check(not awaited_proofs(), "the update has ended")
    check(machine.boots() - before == 1, "it has cost one boot")


def checksum(watch: Watch) -> None:
    """a tenant asks for Debian, whose server sends a damaged file"""
    SERVED.parent.mkdir()
    with open(images.TENANT, "rb") as image:
        SERVED.write_bytes(image.read(MIB))
    sha256 = digest(images.TENANT, "sha256")
    site.IMAGE_SERVER.start(f"python3 -m http.server --bind 198.51.100.1 --directory {SERVED.parent} 80")
    run(OUTSIDE, "ssh-keygen -q -t ed25519 -N '' -C tenant -f key", "ssh-keygen -q -t ed25519 -N '' -f other-key")
    used = machine.disk_used()
    show(SERVICES, "sitectl tenant create acme --public-addresses 1")
    show(SERVICES, "sitectl vpc create blue --tenant acme --prefix 10.20.1.0/24")
    show(SERVICES, "cat ssh-only.yaml")
    show(SERVICES, "sitectl security-group put ssh-only --tenant acme --file ssh-only.yaml")
    show(
        SERVICES,
        f"sitectl instance create --host any --name web --interface prefix=10.20.1.0/24,ip={ADDRESS} "
        f"--security-group ssh-only --image http://198.51.100.1/{SERVED.name} --sha256 {sha256} "
        "--ssh-key key.pub --user-data user-data.yaml",
    )
    show(SERVICES, "sitectl public-address create front --tenant acme")
    show(SERVICES, "sitectl public-address attach front web --tenant acme")
    watch.until("the installation has failed", lambda: instance_state() in ("failed", "ready"))
    shown = show(SERVICES, "sitectl instance show web")
    check(instance_state() == "failed" and "checksum" in shown.lower(), "the instance has failed for its checksum")
    check(machine.disk_used() == used, "nothing was written to the disk")


def install(watch: Watch) -> None:
    """the server is repaired and the tenant tries again; the power fails during the installation"""
    SERVED.unlink()
    SERVED.symlink_to(images.TENANT)
    with machine.paused_when(lambda: machine.disk_used() > 32 * MIB) as is_paused:
        show(SERVICES, "sitectl instance reboot web --reinstall")
        watch.until("the image is being written", is_paused)
        machine.power("off")
    written = machine.disk_used()
    say(f"FAULT: the power is cut after {written // MIB} MiB were written, and comes back")
    check(instance_state() == "provisioning", "the instance is not ready")
    machine.power("cycle")
    watch.until("the instance is ready", lambda: instance_state() in ("failed", "ready"))
    check("NVME0001" in show(SERVICES, "sitectl instance show web"), "the instance names the smaller drive")
    check(written < machine.disk_used() // 2, "the power was cut in the first half of the image")


def login(watch: Watch) -> None:
    """the tenant logs in and writes a mark"""
    MARK.write_text(f"mark-{secrets.token_hex(16)}")
    watch.until("SSH answers", lambda: attempt(OUTSIDE, ssh("true")).returncode == 0)
    show(OUTSIDE, ssh(f"hostname; head -1 /etc/os-release; df -h /; echo {MARK.read_text()} >mark; sync"))
    check(machine.has(machine.DISK, MARK.read_bytes()), "the mark is in the disk's file")
    check(mark_at_public_address() == MARK.read_text(), "the system has configured its public address by itself")
    check("Permission denied" in attempt(OUTSIDE, ssh("true", key="other-key")).stderr, "another key is refused")
    check(run(OUTSIDE, ssh("cat /etc/greeting")) == "from user data", "cloud-init has applied the user data")
    script = show(OUTSIDE, ssh(fetch("http://10.180.61.80:8080/boot")))
    check("#!ipxe" in script and "rackgate." not in script, "the boot server gives the tenant's system no identity")
    fetched = attempt(OUTSIDE, ssh(fetch("http://198.51.100.1/")))
    check("timed out" in fetched.stderr, "the group closes the image's server again")


def restart(watch: Watch) -> None:
    """a restart keeps the tenant's system, and the tenant watches it on the console"""
    boot_id = ssh("cat /proc/sys/kernel/random/boot_id")
    before = run(OUTSIDE, boot_id)
    with console.attached("web") as type_in:
        watch.until("the console is open", lambda: "the console is open" in console.seen())
        show(SERVICES, "sitectl instance reboot web")
        watch.until("the system has booted again", lambda: attempt(OUTSIDE, boot_id).stdout not in ("", before))
        watch.until("the console shows iPXE, and then a login", lambda: "login:" in console.seen().partition("iPXE")[2])
        type_in(f"{TYPED}\r")
        watch.until("it asks for the password", lambda: "Password" in console.seen().partition(TYPED)[2])
    say("the tenant has seen iPXE and the login, and has typed a name")
    watch.until("that is recorded", lambda: TYPED in run(SERVICES, "sitectl instance console web --log"))
    check(show(OUTSIDE, ssh("cat mark")).strip() == MARK.read_text(), "the mark is still there")
    check(mark_at_public_address() == MARK.read_text(), "the system has kept its public address")


def spoil(watch: Watch) -> None:
    """the tenant marks the data drive, adds a boot entry, and formats the boot drive to 4096 bytes"""
    say("$ ssh … sudo python3 - < spoil.py")
    script = (HERE / "spoil.py").read_text()
    ended = attempt(OUTSIDE, ssh(f"sudo python3 - {MARK.read_text()}"), given=script)
    say(f"{ended.stdout}{ended.stderr}")
    check(machine.begins_with(machine.DATA_DISK, MARK.read_bytes()), "the mark is in the data drive's file")
    check("nsid 1 lbaf 4" in (machine.DIRECTORY / "trace.log").read_text(), "the boot drive has sectors of 4096 bytes")


def release(watch: Watch) -> None:
    """the host is released; the boot server dies in a download, and the controller in the wipe"""
    mark = MARK.read_bytes()
    BOOTS_BEFORE_RELEASE.write_text(str(machine.boots()))
    # Only on the admin network, where the host boots for its wipe.
    downloads = "-p tcp --sport 8080 -d 10.180.60.0/24 -m connbytes --connbytes-dir reply --connbytes-mode bytes"
    with dropped("OUTPUT", f"{downloads} --connbytes {4 * MIB}:") as has_dropped:
        show(SERVICES, "sitectl instance delete web")
        watch.until("the host downloads the discovery image", has_dropped)
        site.CONTROLLER.kill()
        say("FAULT: the boot server is killed 4 MiB into a download, and is started again")

    with machine.paused_when(lambda: not machine.begins_with(machine.DATA_DISK, mark)) as is_paused:
        start_controller(watch)
        watch.until("the wipe has begun", is_paused)
        state = site.host().get("state")
        site.CONTROLLER.kill()
    say("FAULT: the controller is killed while the disk is wiped")
    check(state == "WaitingForCleanup/HostCleanup", "the wipe had not been reported")
    with dropped("INPUT", "-p tcp --syn --dport 1079 -s 10.180.60.0/24") as has_dropped:
        watch.until("the host misses the controller", has_dropped)
    say("the host has called in vain; the controller is started again")
    start_controller(watch)

    wait_until_free(watch)
    check({("NVME0001", "wiped", "acme"), ("NVME0002", "wiped", "acme")} <= set(wipes()), "the records name the tenant")
    check(not machine.is_on_a_drive(mark), "the mark is nowhere in the drives' files")
    show(SERVICES, f"sitectl host image-log {HOST}")
    disks = site.ask(f"host show {HOST}")["hardware"]["inventory"]["disks"]
    check([disk["sector_bytes"] for disk in disks] == [512, 512], "both drives have sectors of 512 bytes again")


def second(watch: Watch) -> None:
    """a second tenant brings a compressed image with its root on LVM, and user data with a call home of its own"""
    served = SERVED.with_name("lvm.raw.xz")
    served.symlink_to(images.SECOND_TENANT)
    Path("known_hosts").unlink()
    show(SERVICES, "sitectl vpc delete blue")
    show(SERVICES, "sitectl vpc create green --tenant globex --prefix 10.20.1.0/24")
    show(
        SERVICES,
        f"sitectl instance create --host any --name db --interface prefix=10.20.1.0/24,ip={ADDRESS} "
        f"--image http://198.51.100.1/{served.name} --sha512 {digest(served, 'sha512')} --disk serial=NVME0001 "
        "--ssh-key other-key.pub --user-data second-user-data.yaml",
    )
    watch.until("the instance is ready", lambda: instance_state("db") in ("failed", "ready"))
    check("NVME0001" in show(SERVICES, "sitectl instance show db"), "the system is on the drive that it has named")
    check(instance_state("db") == "ready", "the instance is ready")
    check_last_cycle(4, int(BOOTS_BEFORE_RELEASE.read_text()))
    watch.until("SSH answers", lambda: attempt(OUTSIDE, ssh("true", key="other-key")).returncode == 0)
    seen = show(OUTSIDE, ssh("findmnt -n /; cat /etc/greeting", key="other-key"))
    check("/dev/mapper/" in seen and "for the second tenant" in seen, "it runs from LVM, with its user data")
    check("Permission denied" in attempt(OUTSIDE, ssh("true")).stderr, "the first tenant's key is refused")
    entries = run(OUTSIDE, ssh("cat /sys/firmware/efi/efivars/Boot0* | tr -cd a-zA-Z", key="other-key"))
    check("Rackgate" in entries and "firsttenant" not in entries, "the first tenant's boot entry is gone")
    own, sites = (run(SERVICES, f"sitectl {whose} --log") for whose in ("instance console db", f"host console {HOST}"))
    check("Cloud-init" in own and "wiped by" not in own, "its console's log has its own boot, and not the site's wipe")
    check("wiped by" in sites, "the site's log has that")
    check(TYPED not in own + sites, "neither has what the first tenant has typed")


def outage(watch: Watch) -> None:
    """the power fails, and the host is back before the controller and the metadata service"""
    boot_id = ssh("cat /proc/sys/kernel/random/boot_id", key="other-key")
    before = run(OUTSIDE, boot_id)
    run(OUTSIDE, ssh("sync", key="other-key"))
    earlier_lines = len(machine.console())
    site.CONTROLLER.kill()
    site.AGENT.kill()
    say("FAULT: the controller and the DPU's agent are killed, and the power is cut")
    machine.power("cycle")
    watch.until("SSH answers with the same host key", lambda: attempt(OUTSIDE, boot_id).stdout not in ("", before))
    printed = "\n".join(machine.console()[earlier_lines:])
    check("Starting Linux" in printed and "Linux version" in printed, "the console shows GRUB's and the kernel's lines")
    status = show(OUTSIDE, ssh("cloud-init status --wait", key="other-key"))
    check("status: done" in status, "cloud-init has not missed them")


def driver(watch: Watch) -> None:
    """the second tenant leaves a UEFI driver on the disk, and the host is released"""
    say("$ ssh … sudo python3 - < driver.py")
    ended = attempt(OUTSIDE, ssh("sudo python3 -", key="other-key"), given=(HERE / "driver.py").read_text())
    check(ended.returncode == 0, f"the driver is installed {ended.stderr}")
    start_controller(watch)
    site.AGENT.start(f"dpu-agent --config {site.DPU}/agent.toml")
    show(SERVICES, "sitectl instance delete db")
    watch.until("the driver is noticed", lambda: watch.state in ("Measuring/UncountedWipe", "Ready", "Failed"))
    check("tenant.efi" in show(SERVICES, f"sitectl host attestation {HOST}"), "the boot is not trusted, for that file")
    wait_until_free(watch)
    check(boots_of_wipes()[:4] == ["measured"] * 2 + ["untrusted"] * 2, "a measured boot has wiped the host again")


def memory(watch: Watch) -> None:
    """stressapptest is told to make errors, and an operator runs that test"""
    # This makes errors every ten seconds. A short run in emulation can pass despite `--force_errors`.
    restart_with(watch, "seconds: 2, arguments: [", "seconds: 15, arguments: [--force_errors_like_crazy, ")
    show(SERVICES, f"sitectl host validate {HOST} --test memory")
    watch.until("the host has failed", lambda: watch.state == "Failed")
    check("test memory: stressapptest" in show(SERVICES, f"sitectl host explain {HOST}"), "the test is named")
    show(SERVICES, f"sitectl host validations {HOST}")


def approve(name: str) -> None:
    """Adds the bundle of the host's last boot to the site file, while the controller runs."""
    bundle = show(SERVICES, f"sitectl host bundle {HOST} --name {name}")
    file = Path("site.yaml")
    head = "attestation:\n  bundles:\n"
    file.write_text(file.read_text().replace("attestation: {}\n", head).replace(head, f"{bundle.rstrip()}\n"))


def mark_at_public_address() -> str:
    """Logs in from outside at the tenant's public address, and reads the mark."""
    return show(OUTSIDE, ssh("cat mark", address=PUBLIC_ADDRESS)).strip()


def awaited_proofs() -> str:
    return "\n".join(site.ask("firmware list").get("awaited_proofs", []))


def restart_with(watch: Watch, old: str, new: str) -> None:
    """Changes the site file, and starts the controller again."""
    file = Path("site.yaml")
    file.write_text(file.read_text().replace(old, new))
    site.CONTROLLER.kill()
    start_controller(watch)


def boots_of_wipes() -> list[str]:
    """What the records say of their boots, newest first; only of those that have cleared the TPM."""
    return [wipe["boot"] for wipe in site.ask(f"host wipes {HOST}")["wipes"] if wipe["tpm"] == "cleared"]


FIRST_TENANCY = (checksum, install, login, restart, spoil, release)
STEPS: dict[str, Callable[[Watch], None]] = {"site": new_site} | {
    step.__name__: step for step in (discover, ready, bios, *FIRST_TENANCY, second, outage, driver, memory)
}


@contextmanager
def dropped(chain: str, match: str) -> Iterator[Callable[[], bool]]:
    """Drops packets in the controller's node, and gives a test of whether there was one."""

    def has_dropped() -> bool:
        return int(run(SERVICES, f"iptables-legacy --wait -nvxL {chain} 1").split()[0]) > 0

    run(SERVICES, f"iptables-legacy --wait -I {chain} {match} -j DROP")
    try:
        yield has_dropped
    finally:
        run(SERVICES, f"iptables-legacy --wait -D {chain} 1")
