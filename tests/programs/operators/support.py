"""Small operators without any library, which start in a few milliseconds."""

from pathlib import Path
from textwrap import dedent

from attrs import evolve

from tests.support.paths import ROOT
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.installation import load_operator_cluster
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.programs.operators.program import OperatorProgram
from wavetank.programs.serve.cluster import load_cluster_config
from wavetank.programs.serve.controller_selection import with_controllers
from wavetank.programs.serve.fault_schedule import WRITE_CATEGORY, InjectedFault

EXAMPLES = ROOT / "examples" / "operator"
CASES = Path(__file__).with_name("cases")
MAPS = "/api/v1/namespaces/default/configmaps"
SECRETS = "/api/v1/namespaces/default/secrets"
SITES = "/apis/example.com/v1/namespaces/default/websites"

WITH_PODS = "*,-nodelifecycle,-podgc"
"""All components but those that only poll, since no node fails."""
WITHOUT_NODES = f"{WITH_PODS},-kubelet"
"""The same for an operator that starts no pod. Heartbeats would take most of a run's time."""

PRELUDE = f"""
import asyncio, json, secrets, sys, threading, time
from http.client import HTTPConnection

MAPS, SECRETS, SITES = {MAPS!r}, {SECRETS!r}, {SITES!r}

def ask(method, path, data=None):
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    connection = HTTPConnection("127.0.0.1", 6443)
    connection.request(method, path, data and json.dumps(data), {{"Content-Type": kind}})
    response = connection.getresponse()
    return {{**json.load(response), "code": response.status}}

def child(site, name, **content):
    meta = site["metadata"]
    owner = dict(apiVersion="example.com/v1", kind="Website", name=meta["name"], uid=meta["uid"])
    return {{"metadata": {{"name": name, "ownerReferences": [owner]}}, **content}}

def set_status(site, **status):
    return ask("PATCH", f"{{SITES}}/{{site['metadata']['name']}}/status", {{"status": status}})

def main():
    while True:
        for site in ask("GET", SITES).get("items", ()):
            reconcile(site)
        time.sleep(30)
"""


def write_operator_file(folder: Path, source: str) -> Path:
    """Write an operator that defines ``reconcile(site)``."""
    path = folder / "my_operator.py"
    path.write_text(PRELUDE + dedent(source))
    return path


def small_cluster(config, controllers: str = WITHOUT_NODES):
    """The cluster with these controllers, and at most one node."""
    return with_controllers(evolve(config, nodes=config.nodes[:1]), controllers)


def hunt_for(
    folder: Path, source: str, *manifests, controllers: str = WITHOUT_NODES, **options
) -> OperatorHunt:
    config = load_cluster_config([str(each) for each in manifests or [EXAMPLES]])
    program = OperatorProgram(str(write_operator_file(folder, source)))
    return OperatorHunt(program, small_cluster(config, controllers), **options)


def run_creation_scenario(hunt: OperatorHunt, *faults: InjectedFault):
    """The judged run in which the user creates the resources, with these faults."""
    return hunt.judged(OperatorPlan(0, hunt.user.scenarios()[0].operations), faults)


def write_fault(where: str, what: str, seconds: float = 1) -> InjectedFault:
    return InjectedFault(WRITE_CATEGORY, where, 1, what, seconds)


def story_lines(outcome) -> list[str]:
    return [words for _, words in outcome.cluster.story]


def case_config(*manifests: str, controllers: str = "none"):
    """A cluster from files in ``cases``. Each controller that is left out makes runs cheaper."""
    paths = [str(CASES / each) for each in manifests or ["site.yaml"]]
    return small_cluster(load_operator_cluster(paths), controllers)


def database_operator(folder: Path, option: str = "correct") -> OperatorProgram:
    """``cases/database.py`` with one bug or variation."""
    path = folder / f"{option}.py"
    imports = f"import sys\nsys.path.insert(0, {str(CASES)!r})\n"
    path.write_text(f"{imports}def main():\n    import database\n    database.start({option!r})")
    return OperatorProgram(str(path))


def find_scenario(hunt: OperatorHunt, *words: str) -> OperatorPlan:
    """The hunt's first scenario whose last operations are described with these words."""
    start = OperatorPlan(0, hunt.user.scenarios()[0].operations)
    hunt.note_attempt(start, ())
    for operations in hunt._order.operations:
        last = zip(reversed(words), reversed(operations), strict=False)
        if len(operations) >= len(words) and all(text in each.words for text, each in last):
            return OperatorPlan(0, operations)
    raise AssertionError(f"no scenario ends with {words}")
