"""An operator's findings are grouped by their causes, whatever the messages say."""

from random import Random

import pytest

from tests.programs.operators.support import hunt_for, run_creation_scenario
from wavetank.checks.known_findings import KnownFindings
from wavetank.engine.acceptance.entries import Acceptance
from wavetank.invariants.statements import MessageWithFacts
from wavetank.programs.operators.causes import violation_causes
from wavetank.programs.operators.findings import FindingLedger
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.search.hunts.budget import Budget

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("shared_fork_server")]

LEAKS = """
def reconcile(site):
    if "status" not in site:
        for path, name in ((MAPS, "one"), (MAPS, "two"), (SECRETS, "one")):
            ask("POST", path, {"metadata": {"name": name}})
        set_status(site, phase="Done")
"""

NEVER_CONVERGES = """
import logging

def reconcile(site):
    ask("POST", MAPS, child(site, "counter"))
    ask("PATCH", MAPS + "/counter", {{"data": {{"n": secrets.token_hex()}}}})
    try:
        {statement}
    except Exception:
        logging.exception("failed")
"""

REJECTED = """
def reconcile(site):
    for name in ("one", "two"):
        ask("POST", MAPS, child(site, name, data={"no spaces": name}))
    ask("POST", SECRETS, child(site, "Upper"))
"""


@pytest.fixture(params=["unchanged", "all alike", "all different"])
def wording(request, monkeypatch):
    random = Random(0)

    def reworded(cls, text):
        words = "".join(random.choices("abcdefgh", k=12))
        return str.__new__(cls, "wrong" if request.param == "all alike" else words)

    if request.param != "unchanged":
        monkeypatch.setattr(MessageWithFacts, "__new__", staticmethod(reworded), raising=False)


def test_leaks_of_one_kind_have_one_cause(tmp_path, wording):
    hunt = hunt_for(tmp_path, LEAKS)
    operations = next(
        each.operations for each in hunt.user.scenarios() if each.operations[-1].method == "DELETE"
    )
    outcome, name = (
        hunt.judged(OperatorPlan(0, operations), ()),
        "operator_leaves_no_orphaned_objects",
    )
    assert len(outcome.cluster.evidence(name)) == 3
    kinds = sorted(each.signature.kind for each in violation_causes(outcome, name))
    assert kinds == ["ConfigMap", "Secret"]


def test_rejected_requests_are_distinguished_by_resource_and_field(tmp_path, wording):
    outcome = run_creation_scenario(hunt_for(tmp_path, REJECTED))
    causes = violation_causes(outcome, "operator_requests_eventually_succeed")
    assert sorted((each.signature.kind, each.signature.fields) for each in causes) == [
        ("configmaps", ("data[no spaces]",)),
        ("secrets", ("metadata.name",)),
    ]


@pytest.mark.costly
def test_endless_writes_are_distinguished_by_the_type_and_location_of_the_exception(
    tmp_path, monkeypatch
):
    def causes(folder, statement):
        (tmp_path / folder).mkdir()
        monkeypatch.chdir(tmp_path / folder)  # locations are relative to it
        hunt = hunt_for(tmp_path / folder, NEVER_CONVERGES.format(statement=statement))
        return violation_causes(run_creation_scenario(hunt), "operator_eventually_stops_writing")

    first = causes("first", "raise KeyError('a')")
    assert first == causes("reworded", "raise KeyError('b: (other.py:1)')")
    assert first != causes("other type", "raise ValueError('a')")
    assert first != causes("other line", "\n        raise KeyError('a')")


def test_an_exception_long_ago_is_not_the_cause_of_endless_writes(tmp_path):
    statement = "ask('POST', SECRETS, child(site, 'once'))['code'] == 409 or {}['a']"
    hunt = hunt_for(tmp_path, NEVER_CONVERGES.format(statement=statement))
    outcome = run_creation_scenario(hunt)
    former = Acceptance("operator/operator_eventually_stops_writing/Website/create/KeyError")
    known = KnownFindings.of("operator", [former])
    ledger = FindingLedger(known, hunt.oracle, lambda: [outcome.operations])
    (sighting,) = ledger.sightings(OperatorPlan(0, outcome.operations), outcome)
    assert sighting.id.subject == "writes" and ledger.acceptance_of(sighting)


@pytest.mark.costly
def test_a_runner_needs_only_a_name_and_a_run_method(tmp_path):
    python = hunt_for(tmp_path, LEAKS)

    class Runner:
        name, run = "mine", staticmethod(python.runner.run)

    hunt = OperatorHunt(Runner(), python.full)
    assert "failover" in python.without and "failover" not in hunt.without
    assert hunt.go(Budget(steps=1), 0).found.trace.made_by["operator"] == "mine"
