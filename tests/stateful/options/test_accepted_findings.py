"""The accepted findings of ``.wavetank.yaml`` and of annotations, in machines and plain tests."""

from pathlib import Path

import pytest
import yaml
from hypothesis import settings

from tests.docs.output import assert_documented
from tests.stateful.traffic_apps import app, write
from wavetank.core.errors import BadInput
from wavetank.stateful import KubeMachine, requests_succeed
from wavetank.stateful.pass_warnings import causes_of
from wavetank.stateful.passes.plain_summary import describe_plain_run
from wavetank.stateful.passes.statistics import pop_totals
from wavetank.stateful.runner import run_machine_test

DB = "Service default/db"
TIMING = {"startup": 10, "endpoints": 2}


@pytest.fixture(autouse=True)
def in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("WAVETANK_FIX_SECONDS", "0")


def accept(*entries, name=".wavetank.yaml", **other):
    settings = {"version": 3, "accept": list(entries), **other}
    Path(name).write_text(yaml.safe_dump(settings, sort_keys=False))


def node_of(cluster):
    return cluster.state.serving_pods("db")[0].spec.node_name


def crash(cluster):
    cluster.inject("crash_node", node_of(cluster))


def drain(cluster):
    cluster.kubectl.drain(node_of(cluster))


def rollout(cluster):
    cluster.kubectl.set_image("db", "db:2")


def scale_down(cluster):
    cluster.kubectl.scale("db", 0)


@pytest.fixture
def play(tank_simulation, tmp_path):
    def play(*steps, documents=None, within=None, **options):
        """Return the cluster after the steps, or None if its claim has failed."""
        path = write(tmp_path, documents or app("db", 1))
        cluster = tank_simulation(path, durations=TIMING, check_model=False, **options)
        cluster.claim(requests_succeed("db", within=within))
        try:
            for step in steps:
                step(cluster)
                cluster.run_for(60)
        except AssertionError:
            return None
        return cluster

    return play


@pytest.mark.costly
@pytest.mark.parametrize(
    ("entry", "step", "is_accepted"),
    [
        (f"node-loss-outage={DB}", crash, True),
        ("node-loss-outage=Deployment default/d*#one replica", crash, True),
        ("Node loss causes an outage", crash, True),
        (f"drain-outage={DB}", drain, True),
        (f"drain-outage={DB}#one replica", crash, True),
        (f"drain-outage={DB}", crash, False),
        (f"node-loss-outage={DB}", drain, False),
        (f"node-loss-outage={DB}#placement", crash, False),
        ("node-loss-outage=Service default/web", crash, False),
        (f"drain-outage={DB}", scale_down, False),
    ],
)
def test_an_entry_accepts_one_service_question_and_cause(play, entry, step, is_accepted):
    accept(entry)
    assert (play(step) is not None) == is_accepted


@pytest.mark.slow
@pytest.mark.parametrize(
    ("entry", "options", "is_accepted"),
    [
        ("rollout-outage=*#Recreate", {"strategy": "Recreate", "sleep": 0}, True),
        ("rollout-drops-requests", {"strategy": "Recreate", "sleep": 0}, False),
        ("rollout-drops-requests=*#early exit", {"sleep": 0}, True),
        ("rollout-drops-requests=*#early exit", {"probe": False}, False),
        ("rollout-drops-requests=*#early readiness", {"probe": False}, True),
        ("rollout-outage", {"sleep": 0}, False),
    ],
)
def test_the_failures_of_a_rollout_have_the_ids_of_check(play, entry, options, is_accepted):
    accept(entry)
    assert (play(rollout, documents=app("db", **options)) is not None) == is_accepted


@pytest.mark.slow
@pytest.mark.parametrize(("trigger", "is_accepted"), [("early exit", True), ("placement", False)])
def test_requests_that_a_drain_drops_beside_a_serving_pod_have_their_own_trigger(
    play, trigger, is_accepted
):
    accept(f"drain-outage={DB}#{trigger}")
    assert (play(drain, documents=app("db", sleep=0)) is not None) == is_accepted


@pytest.mark.costly
def test_an_accepted_outage_does_not_excuse_a_later_one(play):
    accept("drain-outage")
    documents = app("db", 1, strategy="Recreate")
    assert play(drain, documents=documents) and not play(drain, rollout, documents=documents)


@pytest.mark.costly
def test_a_harmless_operation_does_not_revoke_an_acceptance(play):
    accept("drain-outage")
    assert play(rollout, drain) and play(lambda cluster: (drain(cluster), rollout(cluster)))


@pytest.mark.costly
def test_another_rollout_during_a_surge_does_not_revoke_an_acceptance(play):
    def overlap(cluster):
        rollout(cluster)
        cluster.run_for(1)
        cluster.kubectl.set_image("web", "web:2")

    accept("rollout-drops-requests")
    assert play(overlap, documents=app("db", 1, probe=False) + app("web", 1))


@pytest.mark.costly
def test_an_accepted_outage_may_outlast_a_deadline(play):
    assert not play(crash, within=30)
    accept("node-loss-outage")
    assert play(crash, within=30)


@pytest.mark.costly
def test_an_annotation_accepts_unless_the_option_is_off(play):
    documents = app("db", 1)
    documents[0]["metadata"]["annotations"] = {"wavetank.dev/accept": "node-loss-outage"}
    summary = describe_plain_run("test", play(crash, documents=documents))
    assert f"accepted: node-loss-outage for {DB} (app.yaml:1)" in summary
    assert not play(crash, documents=documents, accepted_findings=False)


@pytest.mark.costly
def test_the_option_names_another_file_whose_namespace_applies(play):
    accept("node-loss-outage=Service shop/db", name="known.yaml", namespace="shop")
    assert play(crash, accepted_findings="known.yaml") and not play(crash)
    with pytest.raises(BadInput, match=r"accepted_findings: unknown\.yaml: no such file"):
        play(accepted_findings="unknown.yaml")


@pytest.mark.slow
def test_an_invalid_file_that_the_test_does_not_name_only_warns(play):
    accept({"id": "node-loss-outage", "expires": "never"})
    causes = causes_of(type(play(rollout)))
    assert "unknown key 'expires'" in causes.pop() and not causes
    with pytest.raises(BadInput, match="line 4: unknown key"):
        play(accepted_findings=".wavetank.yaml")


def run(tmp_path, documents):
    class Shop(KubeMachine):
        manifests = write(tmp_path, documents)
        start_converged = True
        faults = {"crash_node": 1}
        user_operations = ()
        max_disturbances = 1
        vary = ()
        answers = requests_succeed("*")

    few = settings(Shop.TestCase.settings, max_examples=3, database=None, derandomize=True)
    run_machine_test(Shop, few)


@pytest.mark.costly
def test_a_failure_says_how_to_accept_it_and_the_search_goes_on(tmp_path):
    entries = []
    for _ in range(2):
        with pytest.raises(AssertionError) as caught:
            run(tmp_path, app("db", 1) + app("queue", 1))
        sections = {each.title: each.lines for each in caught.value.wavetank_trace.explanation}
        entries += yaml.safe_load(sections["To accept it"][1])
        accept(*entries)
        if entries[-1]["object"] == DB:
            assert_documented("\n".join(caught.value.__notes__))
    assert sorted(each["object"] for each in entries) == [DB, "Service default/queue"]
    run(tmp_path, app("db", 1) + app("queue", 1))


@pytest.mark.costly
def test_a_pass_names_accepted_and_obsolete_entries(tmp_path):
    accept(
        {"id": "node-loss-outage", "object": DB, "reason": "restored from a backup"},
        f"node-loss-outage={DB}#placement",
        "node-loss-outage=Service default/other",
        "rollout-outage",
    )
    run(tmp_path, app("db", 1))
    lines = [each for each in pop_totals()[-1].describe() if "accepted" in each]
    assert len(lines) == 2
    assert_documented("\n".join(lines))
