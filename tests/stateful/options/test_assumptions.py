"""Timelines under other durations and placements, and what a pass says about them."""

import pytest
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import invariant, rule

from tests.stateful.apps import (
    action_type_names,
    brief_counterexample,
    counterexample,
    deployment,
    node,
    run_test,
)
from wavetank import Behaviour, FrozenMap, Pod, evolve, load_manifest_model
from wavetank.core.errors import BadInput
from wavetank.search.assumptions.assumptions import Assumptions
from wavetank.search.assumptions.durations import Range, duration_ranges
from wavetank.stateful import within_seconds

pytestmark = pytest.mark.usefixtures("whole_search")

PROBE = "readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 1}"
LIVENESS = "livenessProbe: {tcpSocket: {port: 80}, periodSeconds: 5, initialDelaySeconds: 2}"


def web(fields="", **options):
    return deployment(**options).replace(
        '"web:v1"', f'"web:v1", {fields}' if fields else '"web:v1"'
    )


def one_pod(fields="", **options):
    """Return a cluster with one node and one pod of web, for tests of durations."""
    return f"{web(fields, replicas=1, **options)}---{node('n1')}"


def cron_job(job="", policy="Allow"):
    return f"""
apiVersion: batch/v1
kind: CronJob
metadata: {{name: report}}
spec:
  schedule: "*/5 * * * *"
  concurrencyPolicy: {policy}
  jobTemplate:
    spec:
      {job}
      template:
        spec:
          restartPolicy: Never
          containers: [{{name: report, image: "report:v1"}}]
"""


def released(base, outage=0, **options):
    """Return a machine that releases web, and claims that it serves within ``outage`` seconds."""

    def serves(self):
        assert self.state.serving_pods("web")

    def release(self):
        self.kubectl.set_image("web", "web:v2")

    claim = invariant()(within_seconds(outage)(serves) if outage else serves)
    body = {"max_disturbances": 1, "serves": claim, "release": rule()(release)}
    return type("Released", (base,), body | options)


def never_overlapping(base, **options):
    def runs_alone(self):
        assert sum(each.status.phase == "Running" for each in self.state.objects(Pod)) <= 1

    return type("Report", (base,), {"runs_alone": invariant()(runs_alone), **options})


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins")
def test_a_rollout_needs_a_readiness_probe(app):
    assert counterexample(released(app(one_pod()))).machine.assumptions == ("startup=longest",)
    assert "with slow start-up" in run_test(released(app(web(PROBE))))


@pytest.mark.costly
@pytest.mark.usefixtures("only_singles")
def test_the_former_assumptions_pass_and_say_so(app):
    summary = run_test(released(app(web()), vary=()))
    assert "not tried: other durations; other placements" in summary
    assert "assumed: start-up 0 s, shutdown 0 s" in summary


@pytest.mark.costly
@pytest.mark.usefixtures("only_singles")
def test_a_pass_states_its_ranges_and_placements(app):
    summary = run_test(released(app(web(PROBE)), durations={"web": {"startup": (5, 60)}}))
    assert "assumed: start-up 5 to 60 s, shutdown 0 to 30 s" in summary
    assert "packed on node n1: the one disturbance" in summary


@pytest.mark.costly
def test_a_test_without_timelines_says_that_nothing_was_varied(app):
    summary = run_test(released(app(web()), max_disturbances=0), examples=5, stateful_step_count=20)
    assert "neither durations nor placement were varied" in summary


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins")
def test_the_outage_of_recreate_is_shutdown_and_startup(app):
    base, durations = (
        app(one_pod(PROBE, strategy="Recreate")),
        {"startup": (0, 10), "shutdown": (0, 8)},
    )
    trace = counterexample(released(base, outage=15, durations=durations))
    assert trace.machine.assumptions == ("startup=longest", "shutdown=longest")
    run_test(released(base, outage=24, durations=durations))


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins")
def test_the_default_startup_is_one_that_the_liveness_probe_allows(app):
    base = app(one_pod(f"{PROBE}, {LIVENESS}", strategy="Recreate"))
    assert "start-up 0 to 12 s" in run_test(released(base, outage=60))
    assert brief_counterexample(released(base, outage=600, durations={"web": {"startup": 40}}))


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins")
def test_runs_of_a_cron_job_overlap_unless_the_manifest_prevents_it(app):
    assert counterexample(never_overlapping(app(cron_job(), node("n1")))).machine.assumptions == (
        "run=longest",
    )
    run_test(never_overlapping(app(cron_job(policy="Forbid"), node("n1"))))
    limited = never_overlapping(app(cron_job("activeDeadlineSeconds: 200"), node("n1")))
    summary = run_test(limited)
    assert "a Job's run 0 to 195 s" in summary
    assert "an interrupted run fails" in summary


@pytest.mark.costly
def test_unconstrained_replicas_share_a_node(app):
    trace = brief_counterexample(released(app(web(PROBE, replicas=3)), faults={"crash_node": 1}))
    assert trace.machine.assumptions == ("placement=packed on node n1",)


@pytest.mark.costly
def test_a_trace_replays_under_its_assumptions_with_the_present_options(app):
    machine = released(app(one_pod()))
    trace = brief_counterexample(machine)
    assert machine.replay_trace(trace).outcome == "same"
    assert released(app(one_pod(PROBE))).replay_trace(trace).outcome == "holds"


@pytest.mark.costly
def test_the_example_database_keeps_the_assumptions(app):
    machine, database = released(app(one_pod())), InMemoryExampleDatabase()
    first = brief_counterexample(machine, database=database)
    again = brief_counterexample(machine, database=database, phases=["reuse"])
    assert again.actions == first.actions


@pytest.mark.costly
def test_a_plain_test_is_instant_unless_it_asks(tank_simulation, app):
    def seconds_to_recover(**options):
        cluster = tank_simulation(app(web(PROBE, strategy="Recreate")).manifests, **options)
        began = cluster.state.clock
        cluster.kubectl.set_image("web", "web:v2")
        assert cluster.run_until(lambda state: not state.serving_pods("web"), within=1)
        assert cluster.run_until(lambda state: state.serving_pods("web"), within=600)
        return cluster.state.clock - began

    assert seconds_to_recover() == 0
    assert seconds_to_recover(durations={"web": {"startup": (5, 45), "shutdown": 7}}) == 7 + 3 + 45


def test_a_declared_behaviour_wins(app):
    config = load_manifest_model([app(web()).manifests]).config
    config = evolve(config, behaviours=FrozenMap({"web:v1": Behaviour(opens_after=3)}))
    assert duration_ranges(config, {"startup": 9}).scripted == ("default/web",)
    assert duration_ranges(config, {"startup": 9}).by_workload["*"]["startup"] == Range(9, 9, True)
    with pytest.raises(BadInput, match="has a Behaviour; set the duration there"):
        duration_ranges(config, {"web": {"startup": 9}})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"durations": {"wbe": {"startup": 1}}}, "no workload is named 'wbe'"),
        ({"durations": {"web": {"startpu": 1}}}, "did you mean 'startup'"),
        ({"durations": {"web": 30}}, "expected a dict of durations"),
        ({"durations": {"web": {"startup": (9, 1)}}}, "or a range such as"),
        ({"durations": {"web": {"startup": "30s"}}}, "expected whole seconds"),
        ({"durations": {"web": {"run": 5}}}, "takes no 'run', because it is a Deployment"),
        ({"durations": {"web": {"endpoints": 5}}}, "apply to the cluster"),
        ({"durations": 30}, "expected a dict"),
        ({"vary": ["duration"]}, "did you mean 'durations'"),
        ({"vary": False}, "vary: expected a list"),
    ],
)
def test_a_wrong_option_is_refused(app, options, message):
    with pytest.raises(BadInput, match=message):
        run_test(released(app(web()), **options))


def test_assumptions_survive_as_text():
    assumptions = Assumptions(("run",), "packed in zone a=b", FrozenMap({"startup shop/web": 7}))
    assert Assumptions.from_words(assumptions.words()) == assumptions


@pytest.mark.costly
def test_a_probes_initial_delay_counts_even_if_the_container_starts_at_once(app):
    probe = "readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 15, periodSeconds: 5}"
    base, options = app(web(probe, strategy="Recreate")), {"vary": ["durations"], "outage": 10}
    trace = counterexample(released(base, durations={"startup": 0, "shutdown": 0}, **options))
    assert "false for 15 s" in " ".join(trace.evidence)
    trace = counterexample(released(base, **options))
    assert not [each for each in trace.explanation if each.title == "Margin"]


@pytest.mark.costly
def test_a_fault_is_placed_in_the_last_second_of_a_startup(app):
    class Starting(app(web(PROBE, replicas=1))):
        start_converged, max_disturbances, vary = False, 1, ()
        faults, fault_seconds = {"crash_node": 1}, {"crash_node": 1}
        behaviours = {"web:v1": Behaviour(opens_after=27)}

        @invariant()
        @within_seconds(50)
        def is_ready(self):
            assert self.state.ready_pods("web") or self.was_ready
            self.was_ready = True

        was_ready = False

    assert "CrashNode" in action_type_names(brief_counterexample(Starting))
