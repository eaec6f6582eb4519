"""What a site answers to operators and DPUs, and what a later answer lacks of it."""

import json
from collections.abc import Iterable, Iterator
from typing import Any
from urllib.parse import urlencode

from .programs import get
from .rpc import call, decoded, field, protocol
from .site import ROLLED_OUT_PREFIX, Site, machine_id

# Commands of sitectl, `poll N` for the configuration of the DPU of host N, and `GET PATH` for the HTTP API.
QUESTIONS = [
    *(f"{what} list" for what in ("host", "instance", "vpc", "segment", "security-group", "extension-service")),
    *(f"{what} list" for what in ("address", "pool", "work")),
    *("host list --deleted", "dpu status", "rules history", "events --limit 500", "host explain host-3"),
    *("instance show web", "instance show db", "instance history web", "health list host-3", "health list rack/r7"),
    *(f"host {verb} host-{host}" for host in (1, 2, 3) for verb in ("show", "history")),
    *(f"poll {host}" for host in (1, 2, 3, 4)),
    *("token list", "host expected", "host wipes host-1"),
    *(f"GET /{path}" for path in ("hosts", "hosts/host-1", "hosts/host-1/history", "deleted-hosts", "expected-hosts")),
    *(f"GET /{path}" for path in ("instances", "vpcs", "vpcs/blue", "security-groups", "extension-services", "dpus")),
    *(f"GET /{path}" for path in ("addresses", "pools", "racks/r7/health-reports", "search?query=host-2")),
    *(f"{what} list" for what in ("tenant", "server", "image", "ssh-key", "ib")),
    *("tenant usage --from 2020-01-01", "ib status", "rollout status", "host show host-7"),
    *(f"GET /{path}" for path in ("tenants", "tenants/beta", "servers", "images", "ssh-keys", "infiniband", "rollout")),
    *("public-address list", "GET /public-addresses", "claim list"),
]
# Lists of which a client may hold the token of the second page during an upgrade.
PAGED = ("hosts", "dpus", "instances", "vpcs", "addresses", "pools", "tokens")

# In a frozen answer: the field has to be there, with any value.
ANY = "(any)"
# They depend on the time, on agents that are gone, or on the wording of rules.
VOLATILE = {"outcome", "withheld", "gist", "trouble", "dpus_ready", "healthy", "above_sla", "arms", "facts", "gate"}
VOLATILE |= {"results", "actions", "state_details", "action_error", "undeclared", "next_page_token", "last_used_at"}
VOLATILE |= {"waits_for", "troubles", "missing_corrections"}


def ask(site: Site, questions: Iterable[str]) -> dict[str, Any]:
    """A question that is refused has a text as its answer."""
    messages = protocol(site.grpc)[1]

    def answer(question: str) -> Any:
        if question.startswith("GET "):
            text = get(site.grpc, "/api/v1" + question.split()[1])
            return "refused" if text is None else json.loads(text)
        if not question.startswith("poll "):
            return site.json(question)
        request = field(1, field(1, machine_id("d", int(question.split()[1])).encode()))
        data = call(site.grpc, "/forge.Forge/GetManagedHostNetworkConfig", request)
        return "refused" if data is None else decoded(messages, ".forge.ManagedHostNetworkConfigResponse", data)

    return {question: answer(question) for question in questions}


def reached_by_rollout(site: Site) -> list[str]:
    """Returns the polls whose answers have the rollout's change."""
    polls = ask(site, (question for question in QUESTIONS if question.startswith("poll ")))
    return [question for question, answer in polls.items() if ROLLED_OUT_PREFIX in json.dumps(answer)]


def second_pages(site: Site) -> list[str]:
    """Questions with the tokens that this build gives out."""
    first = ask(site, (f"GET /{path}?page_size=1" for path in PAGED))
    tokens = {question: page["next_page_token"] for question, page in first.items() if isinstance(page, dict)}
    return [f"{question}&{urlencode({'page_token': token})}" for question, token in tokens.items()]


def without_volatile(question: str, value: Any, key: str = "") -> Any:
    if isinstance(value, list):
        return [without_volatile(question, one, key) for one in value]
    if not isinstance(value, dict):
        return value
    volatile = set(VOLATILE)
    if question in ("host list", "host explain host-3") or key in ("summary", "hosts"):
        volatile |= {"reason"}
    if "explain" in question:
        volatile |= {"alerts"}
    if "token" in question.split("?")[0]:
        volatile |= {"expires_at"}
    if question.startswith("poll"):
        volatile |= {"status"}
    if question.startswith("instance") and not key or key == "instances":
        volatile |= {"state", "host_state", "synced", "network_synced"}
    if key == "actual" or (question.startswith("instance") and not key):
        volatile |= {"actual_state", "state", "power"}
    if question in ("server list", "GET /servers"):
        volatile |= {"state", "details", "power"}
    if question in ("ib status", "GET /infiniband"):
        volatile |= {"reported_at"}
    if "public-address" in question:
        volatile |= {"state", "details"}
    if "usage" in question:
        volatile |= {"seconds"}
    if "rollout" in question:
        volatile |= {"good_dpus", "waiting", "worse"}
    return {name: ANY if name in volatile else without_volatile(question, one, name) for name, one in value.items()}


def missed(site: Site, expected: dict[str, Any]) -> Iterator[str]:
    """Asks the frozen questions again. A field may have proved volatile only after the freeze."""
    for question, now in ask(site, expected).items():
        yield from lacks(f"`{question}`", without_volatile(question, expected[question]), now)


def lacks(where: str, old: Any, new: Any) -> list[str]:
    """What of `old` is not in `new`. Lists may have grown, or be in another order."""
    faults: list[str] = []
    if isinstance(old, dict) and isinstance(new, dict):
        for key, one in old.items():
            faults += lacks(f"{where}.{key}", one, new[key]) if key in new else [f"{where}.{key} is gone"]
    elif isinstance(old, list) and isinstance(new, list):
        left = list(new)
        for one in old:
            found = [lacks(f"{where}[]", one, other) for other in left]
            nearest = min(found, key=len, default=[f"{where}[] is gone"])
            faults += nearest
            if not nearest:
                left.pop(found.index(nearest))
    elif old not in (ANY, new):
        faults.append(f"{where} was {json.dumps(old)[:100]}, is {json.dumps(new)[:140]}")
    return faults
