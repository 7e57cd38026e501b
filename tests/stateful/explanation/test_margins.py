"""The thresholds that a failure reports, and the margins of a pass."""

import pytest
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import invariant

from tests.docs.output import assert_documented
from tests.stateful.apps import (
    counterexample,
    deployment,
    leave_out,
    node,
    playing_only_singles,
    run_test,
    violated_claim,
)
from tests.stateful.options.test_assumptions import PROBE, one_pod, released, web
from wavetank.report.terminal import brief_trace, format_explanation
from wavetank.search.timelines.visits import SearchStage
from wavetank.stateful import requests_succeed, within_seconds

pytestmark = pytest.mark.usefixtures("whole_search")

SERVICE = """
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
"""


def pre_stop(seconds):
    return f"{PROBE}, lifecycle: {{preStop: {{sleep: {{seconds: {seconds}}}}}}}"


def sections(trace):
    return {each.title: each.lines for each in trace.explanation}


@pytest.mark.costly
@pytest.mark.parametrize("fields", ["", PROBE])
def test_the_threshold_of_a_startup_is_exact(app, fields):
    def machine(cluster=one_pod, margins=False, **durations):
        base = app(cluster(fields, strategy="Recreate"))
        options = {"vary": ["durations"], "durations": {"shutdown": 0, **durations}}
        return released(base, outage=20, margins=margins, **options)

    if fields:
        assert_documented("\n".join(format_explanation(brief_trace(counterexample(machine(web))))))
    with playing_only_singles():  # the whole search confirms it below
        margin = sections(counterexample(machine(margins=True)))["Margin"]
    assert margin == ("holds if web starts in under 17 s; this run assumes 30 s",)
    run_test(machine(startup=(0, 16)))
    assert violated_claim(machine(startup=(0, 17))) == "serves"


@pytest.mark.costly
def test_a_stored_failure_has_its_margin_too(app):
    machine, database = released(app(one_pod()), vary=["durations"]), InMemoryExampleDatabase()
    first = sections(counterexample(machine, database=database))
    assert first["Margin"][0].startswith("this timeline passes if web starts in under 1 s;")
    assert sections(counterexample(machine, database=database, phases=["reuse"])) == first


@pytest.mark.costly
@pytest.mark.usefixtures("only_singles")
def test_a_threshold_is_not_said_to_hold_if_another_timeline_fails(app):
    machine = released(app(web()), faults={"crash_node": 1}, margins=True)
    (margin,) = sections(counterexample(machine))["Margin"]
    assert margin == "this timeline passes if web starts in under 1 s, but another one still fails"


@pytest.mark.costly
@pytest.mark.usefixtures("no_climb")
def test_the_lag_is_compared_with_the_pre_stop_hook(app):
    options = {"ok": requests_succeed("web"), "durations": {"endpoints": (0, 9)}, "margins": True}
    trace = counterexample(
        released(app(one_pod(pre_stop(4)), SERVICE), vary=["durations"], **options)
    )
    assert "reach the proxies in under 4 s; this run assumes 9 s" in sections(trace)["Margin"][0]


@pytest.mark.costly
def test_a_packed_failure_says_how_a_cluster_gets_there(app):
    trace = counterexample(released(app(web(PROBE)), faults={"crash_node": 1}, vary=["placement"]))
    assert "default placement" in sections(trace)["Margin"][0]
    assert sections(trace)["Assumed"][0] == "Both pods of Deployment web are on node n1."


@pytest.mark.costly
def test_a_failure_that_needs_no_assumption_has_no_margin(app):
    assert "Margin" not in sections(counterexample(released(app(web(strategy="Recreate")))))


@pytest.mark.costly
@pytest.mark.usefixtures("no_climb")
def test_a_pass_reports_its_margins_on_request(app):
    options = {"margins": True, "vary": ["durations"], "durations": {"shutdown": 0, "startup": 9}}
    base = app(web(pre_stop(4)), SERVICE, node("n1"))
    summary = run_test(released(base, ok=requests_succeed("web"), **options))
    assert "margin: Deployment web: at least 2 serving pods" in summary
    assert "margin: Service web: no outage" in summary
    assert "margin: holds if endpoint changes propagate within 3 s, and fails at 4 s" in summary
    assert_documented(summary)
    with playing_only_singles():
        summary = run_test(released(app(one_pod(PROBE, strategy="Recreate")), outage=60, **options))
    assert "margin: Deployment web: 0 serving pods; longest outage 13 s" in summary


@pytest.mark.costly
def test_a_margin_does_not_hold_if_another_corner_fails_below_it(app):
    class Both(app(web(PROBE))):
        user_operations, max_user_operations, max_disturbances = ["delete_pod"], 1, 1
        vary, durations = ["durations"], {"creation": 0, "probe_phase": "early"}

        @invariant()
        @within_seconds(20)
        def is_replaced(self):
            assert len(self.state.serving_pods("web")) >= 2

        @invariant()
        @within_seconds(20)
        def at_most_two_are_ready(self):
            assert sum(bool(each.status.ready) for each in self.state.pods_of("web")) <= 2

    (margin,) = sections(counterexample(Both))["Margin"]
    assert margin.startswith("this timeline passes if web starts in under")


@pytest.mark.costly
def test_a_failure_that_only_the_climb_finds_gets_no_confirmed_margin(app, monkeypatch):
    leave_out(monkeypatch, SearchStage.VARIATIONS, SearchStage.PAIRS)

    class Twice(app(deployment(replicas=1))):
        user_operations = ["delete_pod"]
        max_user_operations = 2
        margins = True

        @invariant()
        @within_seconds(60)
        def serves(self):
            assert self.state.serving_pods("web")

    margins = sections(counterexample(Twice, examples=20, stateful_step_count=20))["Margin"]
    assert margins[0].startswith("this timeline passes if web starts in under")
    assert "this run assumes" in margins[0]
