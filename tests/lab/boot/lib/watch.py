"""Waits, and tells meanwhile what host and console show. The limit counts only time without progress."""

import re
import time
from collections.abc import Callable

from . import machine, site
from .shell import Wrong, say

PATIENCE = 300
LOOK_SECS = 2
# A host that downloads more than this is in a loop.
MOST_RECEIVED = 1 << 30
# Lines of the console that go into the transcript.
WORTH_TELLING = re.compile(r"^power |^host-agent|^Asking |^Continuing |Cloud-init .* finished")


class Watch:
    def __init__(self) -> None:
        self.host: dict[str, str] = {}
        self.told = ""
        self.lines = len(machine.console())

    @property
    def state(self) -> str:
        return self.host.get("state", "")

    def until(self, what: str, holds: Callable[[], object]) -> None:
        """Progress is anything that was not seen before during this wait."""
        seen: set[str] = set()
        progress = time.monotonic()
        while True:
            if news := self.look() - seen:
                seen |= news
                progress = time.monotonic()
            if holds():
                return
            if failure := site.failure():
                raise Wrong(failure)
            if time.monotonic() - progress > PATIENCE:
                raise Wrong(f"no progress for {PATIENCE} s while waiting until {what}")
            time.sleep(LOOK_SECS)

    def look(self) -> set[str]:
        """Tells what has changed, and returns signs of progress. Repeated attempts differ only in numbers."""
        lines = machine.console()
        new, self.lines = lines[self.lines :], len(lines)
        for line in filter(WORTH_TELLING.search, new):
            say(f"  console | {line[:150]}")
        self.host = site.host()
        status = f"{self.state}: {self.host.get('reason', '')}".strip(": ")
        if status and without_numbers(status) != self.told:
            self.told = without_numbers(status)
            say(f"  {status}")
        amounts = {f"received {min(machine.received(), MOST_RECEIVED) >> 22}", f"written {machine.disk_used() >> 22}"}
        return {self.told, *map(without_numbers, new), *amounts}


def without_numbers(text: str) -> str:
    return re.sub(r"\w*\d\w*", "", text)
