"""Each row of the tutorial's table of questions finds the mistake that it is about."""

import re
from ast import literal_eval
from pathlib import Path

import pytest
import yaml

from tests.checks.written_tests import failed_check
from tests.report.explanation.scenarios import budget, node, service, workload
from tests.stateful.apps import whole_search as whole_search
from wavetank import stateful

TUTORIAL = Path(__file__).parents[2] / "docs/getting-started.md"

SERVER = {"readinessProbe": {"httpGet": {"path": "/", "port": 8080}}}
SOUND = SERVER | {"lifecycle": {"preStop": {"sleep": {"seconds": 5}}}}
SPREAD = {
    "topologyKey": "kubernetes.io/hostname",
    "maxSkew": 1,
    "whenUnsatisfiable": "DoNotSchedule",
    "labelSelector": {"matchLabels": {"app": "web"}},
    "matchLabelKeys": ["pod-template-hash"],
}
APART = {"topologyKey": SPREAD["topologyKey"], "labelSelector": SPREAD["labelSelector"]}
ONE_PER_NODE = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [APART]}}
ALL_AT_ONCE = {"rollingUpdate": {"maxUnavailable": "100%"}}

SPREAD_WEB = workload("web", 2, SOUND, pod={"topologySpreadConstraints": [SPREAD]})
BUDGET = budget("web", maxUnavailable=1)
STRICT_BUDGET = budget("web", maxUnavailable=0)

MISTAKES = {
    "no preStop sleep": ("rollout drop", workload("web", 2, SERVER)),
    "no room to surge": (
        "rollout drop",
        workload("web", 2, SOUND, pod={"affinity": ONE_PER_NODE}),
        node("n1"),
        node("n2"),
    ),
    "all pods at once": ("never becomes ready", workload("web", 2, SOUND, strategy=ALL_AT_ONCE)),
    "drains without a budget": ("drains", SPREAD_WEB),
    "a budget blocks drains": ("drains", SPREAD_WEB, STRICT_BUDGET),
    "an upgrade without a budget": ("upgrade", SPREAD_WEB),
    "a budget blocks an upgrade": ("upgrade", SPREAD_WEB, STRICT_BUDGET),
    "no spread over nodes": ("node failure", workload("web", 2, SOUND), BUDGET),
    "no spread over zones": ("zone failure", SPREAD_WEB, BUDGET),
    "a StatefulSet is not moved": ("single replica", workload("db", 1, SOUND, kind="StatefulSet")),
}


def rows():
    """Return the options and claims of each row, by its question."""
    table = TUTORIAL.read_text().partition("| You want to know |")[2].partition("\n\n")[0]
    found = {}
    claims = []
    for line in table.splitlines()[2:]:
        faults, operations, *own = re.findall(r"`(.+?)`", line)
        claims = own or claims  # "the same"
        options = {"faults": faults, "user_operations": operations}
        found[line.split("|")[1]] = options, claims
    return found


def test_each_row_has_a_mistake():
    assert all(any(each[0] in question for each in MISTAKES.values()) for question in rows())


@pytest.mark.costly
@pytest.mark.usefixtures("whole_search")
@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_row_finds_its_mistake(tmp_path, mistake):
    words, owner, *others = MISTAKES[mistake]
    ((options, claims),) = (each for question, each in rows().items() if words in question)
    objects = (owner, service(owner["metadata"]["name"]), *others)
    (tmp_path / "app.yaml").write_text(yaml.safe_dump_all(objects))
    public = {name: getattr(stateful, name) for name in stateful.__all__}

    def row(tank):
        for source in claims:
            tank.claim(eval(source, public))

    values = {name: literal_eval(source) for name, source in options.items()}
    written = {
        "pytestmark": pytest.mark.tank(manifests=tmp_path / "app.yaml", **values),
        "row": row,
    }
    assert failed_check(written, "row") in {source.partition("(")[0] for source in claims}
