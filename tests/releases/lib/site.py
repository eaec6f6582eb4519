"""A site in a temporary directory: a controller, agents, and simulated DPUs, hosts and BMCs, all on loopback."""

import json
import random
import shutil
import socket
import subprocess
import tarfile
import tempfile
from pathlib import Path
from typing import Any, Self

from .databases import Postgres, Sqlite
from .failing_bmc import FailingBmc
from .programs import BIN, ENV, TIMEOUT, Done, Failed, parsed, run, succeeded, until

HOSTS = range(1, 7)
# The login that simulated BMCs ask for.
BMC_LOGIN = {"username": "root", "password": "canary-Zq7-bmc"}
# The paused rollout of a frozen site adds this to `deny_prefixes`.
ROLLED_OUT_PREFIX = "203.0.113.0/24"
# A frozen site has this pool, and the instance on host 1 has its first address.
PUBLIC_POOL = "198.18.0.0/24"
PUBLIC_ADDRESS = "198.18.0.1"


def machine_id(kind: str, host: int) -> str:
    """`kind` is `h` for the host, and `d` for its DPU."""
    return f"fm100{kind}s{host:052}"


def toml(settings: dict[str, Any]) -> str:
    """Keys can have dots."""
    return "".join(f"{key} = {json.dumps(value, default=str)}\n" for key, value in settings.items())


def rows(answer: Any) -> list[Any]:
    """The list in an answer of sitectl."""
    return next((one for one in answer.values() if isinstance(one, list)), []) if isinstance(answer, dict) else []


def free_addresses(count: int) -> list[str]:
    """On a loopback address of their own, where no outgoing connection takes the port meanwhile."""
    ip = f"127.{random.randint(1, 254)}.{random.randint(0, 255)}.{random.randint(1, 254)}"
    sockets = [socket.create_server((ip, 0)) for _ in range(count)]
    addresses = [f"{ip}:{one.getsockname()[1]}" for one in sockets]
    for one in sockets:
        one.close()
    return addresses


class Site:
    def __init__(self, postgres: str | None) -> None:
        """With the URL of a PostgreSQL server, or on SQLite."""
        self.dir = Path(tempfile.mkdtemp(prefix="releases-"))
        self.config = self.dir / "controller.toml"
        self.database = Postgres(postgres) if postgres else Sqlite(self.dir / "site.db")
        self.grpc, self.metrics, self.page = free_addresses(3)
        self.bmcs: dict[str, str] = {}
        self.failing_bmc = FailingBmc()
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()
        self.failing_bmc.shutdown()
        self.failing_bmc.server_close()
        # A command that an agent has started can still be writing.
        shutil.rmtree(self.dir, ignore_errors=True)

    def spawn(self, name: str, program: str, *args: str | Path, env: dict[str, str] | None = None) -> None:
        with open(self.dir / f"{name}.log", "wb") as log:
            self.processes[name] = subprocess.Popen(
                [BIN / program, *args], stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=ENV | (env or {})
            )

    def stop(self, name: str) -> None:
        self.processes[name].terminate()
        if self.processes[name].wait(TIMEOUT):
            raise Failed(f"{name} ends with an error: {self.log(name)[-1500:]}")
        del self.processes[name]

    def log(self, name: str) -> str:
        return (self.dir / f"{name}.log").read_text()

    def wait_for_file(self, name: str, file: Path) -> None:
        until(lambda: file.exists() or self.processes[name].poll() is not None, lambda: f"{name} hangs at its start")
        if not file.exists():
            raise Failed(f"{name} does not start: {self.log(name)[-1500:]}")

    def start_hosts(self, more: dict[str, str]) -> None:
        settings: dict[str, Any] = {
            "controller_file": self.dir / "controller.address",
            "address_file": self.dir / "bmc.addresses",
            "faults": self.dir / "bmc",
            "boot_secs": 0.5,
            "boots_at_start": False,
            "poll_secs": 1.0,
        }
        for host in HOSTS:
            settings |= {f"system.host-{host}.host": f"host-{host}", f"system.host-{host}-dpu0.port": 0}
        (self.dir / "sim-host.toml").write_text(toml(settings | more))
        self.spawn("hosts", "sim-host", "--config", self.dir / "sim-host.toml")
        self.wait_for_file("hosts", self.dir / "bmc.addresses")
        self.bmcs = json.loads((self.dir / "bmc.addresses").read_text()) | {"host-7": self.failing_bmc.url}

    def has_fabric(self) -> bool:
        site_file = self.dir / "site.yaml"
        return site_file.exists() and "pkey_pool" in site_file.read_text()

    def start_controller(self, *args: str) -> None:
        (self.dir / "controller.address").unlink(missing_ok=True)
        self.spawn("controller", "site-controller", "--config", self.config, *args)
        self.wait_for_file("controller", self.dir / "controller.address")

    def dpu(self, host: int) -> Path:
        """The directory of a host's simulated DPU, with the configuration and the state of its agent."""
        return self.dir / f"dpu-{host}"

    def confine_agent(self, host: int) -> None:
        """Keeps the agent from this machine's interfaces and /etc, which are its defaults for these keys."""
        config, policy = self.dpu(host) / "agent.toml", self.dpu(host) / "policy.d"
        policy.mkdir(exist_ok=True)
        if "hbn.policy_dir" not in config.read_text():
            config.write_text(config.read_text() + toml({"hbn.representor_ip": [], "hbn.policy_dir": policy}))

    def start_agent(self, host: int) -> None:
        dpu = self.dpu(host)
        self.spawn(f"agent-{host}", "dpu-agent", "--config", dpu / "agent.toml", env={"DPU_DIR": str(dpu)})

    def controller(self, *args: str | Path) -> Done:
        """Runs the controller for a command that ends, or a start that is refused."""
        return run("site-controller", "--config", self.config, *args)

    def sitectl(self, line: str) -> Done:
        return run("sitectl", "--controller", f"http://{self.grpc}", *line.split(), cwd=self.dir)

    def do(self, line: str) -> str:
        return succeeded(self.sitectl(line)).stdout

    def json(self, line: str) -> Any:
        return parsed(self.sitectl(f"{line} -o json"))

    def states(self) -> dict[str, str]:
        return {host["name"]: host["state"] for host in rows(self.json("host list"))}

    def has_failing_drive(self) -> bool:
        return "host-7" in self.do("host list --alert CriticalPart")

    def routes_public_address(self, name: str) -> bool:
        return "attached" in self.do(f"public-address show {name}").split()

    def wait_for_states(self, wanted: dict[str, str | None]) -> None:
        """None stands for a host that is gone."""

        def is_reached() -> bool:
            states = self.states()
            return all(states.get(host) == state for host, state in wanted.items())

        until(is_reached, lambda: f"hosts do not reach {wanted}:\n{self.do('host list')}", 0.5)

    def wait_for_dpus(self, hosts: tuple[int, ...], since: str = "") -> None:
        """Until the DPUs of these hosts are healthy and run what they should, by a report after the time `since`."""

        def has_confirmed(dpu: dict[str, Any]) -> bool:
            versions = ("network_config_version", "instance_network_config_version")
            is_applied = all(dpu[f"applied_{version}"] == dpu[f"desired_{version}"] for version in versions)
            return bool(is_applied and dpu["healthy"] and dpu["last_report"] >= since)

        def have_confirmed() -> bool:
            confirmed = {dpu["host"] for dpu in rows(self.json("dpu status")) if has_confirmed(dpu)}
            return confirmed >= {f"host-{host}" for host in hosts}

        until(have_confirmed, lambda: f"DPUs do not confirm their networks:\n{self.do('dpu status')}", 0.5)

    def placeholders(self) -> dict[str, str]:
        """What depends on the run, by its name in frozen files. Longest first, since one can begin with another."""
        names = {"DIR": self.dir, "BIN": BIN, "DATABASE": self.database.url}
        names |= {"GRPC": self.grpc, "METRICS": self.metrics, "PAGE": self.page}
        names |= {f"BMC {system}": url for system, url in self.bmcs.items()}
        values = {f"@{name}@": str(value) for name, value in names.items()}
        return dict(sorted(values.items(), key=lambda pair: -len(pair[1])))

    def freeze(self, archive: Path, patterns: list[str]) -> None:
        """Packs the files that fit the patterns, with placeholders."""
        files = sorted({file for pattern in patterns for file in self.dir.glob(pattern) if file.is_file()})
        with tarfile.open(archive, "w:xz") as packed:
            for file in files:
                replace_in(file, {value: name for name, value in self.placeholders().items()})
                packed.add(file, file.relative_to(self.dir))

    def thaw(self, archive: Path) -> None:
        """Unpacks a frozen site, with simulated BMCs at the addresses that its files and its database have."""
        self.start_hosts({})
        with tarfile.open(archive) as packed:
            packed.extractall(self.dir, filter="data")
            for name in packed.getnames():
                replace_in(self.dir / name, self.placeholders())
        self.database.load((self.dir / "site.sql").read_text())


def replace_in(file: Path, replacements: dict[str, str]) -> None:
    if file.suffix in (".toml", ".yaml", ".json", ".sql"):
        text = file.read_text()
        for old, new in replacements.items():
            text = text.replace(old, new)
        file.write_text(text)
