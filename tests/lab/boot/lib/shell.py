"""Commands and daemons in the lab's nodes, and the transcript."""

import os
import shlex
import signal
import subprocess
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent.parent
WORKSPACE = HERE.parents[2]
FILES = Path(os.environ.get("LAB_FILES", ""))


class Wrong(Exception):
    """The product has not done what it should."""


def say(text: str) -> None:
    """Prints lines of the transcript, the first with the time since the lab's start."""
    seconds = int(time.time() - (FILES / "sandbox").stat().st_mtime)
    first, *more = text.rstrip().split("\n")
    lines = "\n".join([f"{seconds // 60:3}:{seconds % 60:02}  {first}", *(f"{'':10}{line}".rstrip() for line in more)])
    print(lines, flush=True)
    with open(FILES / "transcript.txt", "a") as transcript:
        print(lines, file=transcript)


def check(holds: bool, claim: str) -> None:
    if not holds:
        raise Wrong(f"it is not true that {claim}")
    say(f"ok: {claim}")


def words(node: str, line: str) -> list[str]:
    return ["ip", "netns", "exec", node, *shlex.split(line)]


def attempt(node: str, line: str, given: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(words(node, line), input=given, capture_output=True, text=True)


def run(node: str, *lines: str) -> str:
    """Runs commands that have to succeed, and returns the output of the last."""
    output = ""
    for line in lines:
        ended = attempt(node, line)
        if ended.returncode != 0:
            raise Wrong(f"`{line}` has failed:\n{ended.stdout}{ended.stderr}")
        output = ended.stdout
    return output


def show(node: str, line: str) -> str:
    """Runs a command, and puts it into the transcript with its output."""
    output = run(node, line)
    say(f"$ {line}\n{output}")
    return output


@dataclass(frozen=True)
class Daemon:
    """A process that outlives the script. It ends with the lab."""

    name: str
    node: str

    @property
    def log(self) -> Path:
        return FILES / f"{self.name}.log"

    @property
    def pid_file(self) -> Path:
        return FILES / f"{self.name}.pid"

    def start(self, line: str) -> None:
        with open(self.log, "a") as log:
            process = subprocess.Popen(
                words(self.node, line), stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
            )
        self.pid_file.write_text(str(process.pid))

    def has_ended(self) -> bool:
        """It was started, was not killed, and does not run."""
        return self.pid_file.exists() and not is_running(int(self.pid_file.read_text()))

    def kill(self) -> None:
        pid = int(self.pid_file.read_text())
        self.pid_file.unlink()
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
        while is_running(pid):
            time.sleep(0.05)


def is_running(pid: int) -> bool:
    """A process holds its sockets and locks until its last thread has ended."""
    try:
        return any("State:\tZ" not in status.read_text() for status in Path(f"/proc/{pid}/task").glob("*/status"))
    except OSError:
        return Path(f"/proc/{pid}").exists()
