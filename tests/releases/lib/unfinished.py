"""The frozen site `directory`, whose rules are a site's directory, and whose work is not finished.

Host 4 waits at a step of the site. The release of host 2 waits for a DPU whose agent is stopped, and so does the
deletion of the VPC that its instance has used.
"""

from collections.abc import Iterator
from typing import Any

from . import answers
from .programs import until
from .site import Site, rows

RULES = """action("site.approve", #{ tenant: "text" }).within(hours(4));

site_step("approval").at("before_hand_over").when(|h| h.instance.tenant == "beta")
    .orders("site.approve", #{ tenant: |h| h.instance.tenant })
    .waits("Waiting for billing to approve the tenant").sla(hours(4));
"""
QUESTIONS = ["instance list", "vpc list", "address list", "poll 1", "poll 2", "poll 4"]
DELETED_PREFIX = "10.20.7.0/24"


def is_at_step(site: Site) -> bool:
    return "step `approval`" in site.do("host explain host-4") and "site.approve" in site.do("work list")


def vpc_names(site: Site) -> list[str]:
    return [vpc["name"] for vpc in rows(site.json("vpc list"))]


def begin(site: Site) -> dict[str, Any]:
    """Begins the work with the release's programs, and returns what the site answers then."""
    site.do("rules new own-rules")
    for example in ("example.rhai", "tests/example.yaml"):
        (site.dir / "own-rules" / example).unlink()
    (site.dir / "own-rules/approval.rhai").write_text(RULES)
    site.do("rules apply own-rules --yes")
    site.do("vpc create blue --tenant acme --prefix 10.20.0.0/24")
    site.do(f"vpc create leaving --tenant acme --prefix {DELETED_PREFIX}")
    site.do("vpc create red --tenant beta --prefix 10.21.0.0/24")
    site.wait_for_dpus((1, 2, 4))
    site.do("instance create web --host host-1 --vpc blue")
    site.do("instance create old --host host-2 --vpc leaving")
    site.do("instance create late --host host-4 --vpc red")
    site.wait_for_states({"host-1": "Assigned/Ready", "host-2": "Assigned/Ready"})
    site.wait_for_dpus((1, 2))
    site.stop("agent-2")
    site.do("instance delete old --yes")
    site.do("vpc delete leaving")
    until(lambda: is_at_step(site), lambda: site.do("host explain host-4"), 0.5)
    until(lambda: site.states()["host-2"].endswith("CheckHostConfig"), lambda: site.do("host explain host-2"), 0.5)
    site.stop("agent-1")
    site.stop("agent-4")
    return answers.ask(site, QUESTIONS)


def still_waits(site: Site, when: str) -> Iterator[str]:
    # An order that has become late is given again, which takes a moment.
    until(lambda: is_at_step(site), lambda: f"{when}, host-4 is no longer at its step", 0.5)
    if "leaving" not in vpc_names(site):
        yield f"{when}, the deleted VPC is gone although a DPU has not left it"
    if site.sitectl(f"vpc create early --tenant beta --prefix {DELETED_PREFIX}").returncode == 0:
        yield f"{when}, another tenant gets the prefix of the deleted VPC"


def finish(site: Site, expected: dict[str, Any]) -> Iterator[str]:
    """The work waits through the upgrade of the programs and of the rules, and ends once its causes have gone."""
    site.start_controller()
    yield from answers.missed(site, expected)
    yield from still_waits(site, "with the release's rules")
    site.do("rules pull pulled")
    site.do("rules upgrade pulled")
    if (site.dir / "pulled/approval.rhai").read_text() != RULES:
        yield "the upgrade changes the site's own rules"
    site.do("rules apply pulled --yes")
    if "sitectl rules upgrade" in site.do("rules history"):
        yield "`rules history` still misses corrections"
    yield from still_waits(site, "with the upgraded rules")

    for host in (2, 4):
        site.confine_agent(host)
        site.start_agent(host)
    site.do("host event host-4 work_done --argument action=site.approve")
    site.wait_for_states({"host-1": "Assigned/Ready", "host-2": "Ready", "host-4": "Assigned/Ready"})
    until(lambda: "leaving" not in vpc_names(site), lambda: f"the deleted VPC stays:\n{site.do('vpc list')}", 0.5)
    site.do(f"vpc create next --tenant beta --prefix {DELETED_PREFIX}")
