"""Other assumptions raise no false alarm, and a pass claims no more than it has covered."""

import pytest
from attrs import evolve

from tests.stateful.apps import brief_counterexample, counterexample, deployment, run_test
from tests.stateful.explanation.test_margins import SERVICE, pre_stop, sections
from tests.stateful.options.test_assumptions import PROBE, cron_job, one_pod, released, web
from wavetank import Behaviour, KubeConfig, load_manifest_model
from wavetank.core.errors import BadInput
from wavetank.search.assumptions.assumptions import Assumptions
from wavetank.search.assumptions.durations import duration_ranges
from wavetank.stateful import KubeMachine, requests_succeed
from wavetank.stateful.execution.recovery import end_run

pytestmark = pytest.mark.usefixtures("whole_search")


def job(exit_code=None):
    annotations = f"wavetank.dev/exit-codes: '{exit_code}'" if exit_code else ""
    return f"""
apiVersion: batch/v1
kind: Job
metadata: {{name: migrate}}
spec:
  backoffLimit: 1
  template:
    metadata: {{annotations: {{{annotations}}}}}
    spec: {{restartPolicy: Never, containers: [{{name: migrate, image: "migrate:v1"}}]}}
"""


@pytest.mark.costly
def test_converge_waits_for_slow_containers(tank_simulation, app):
    cluster = tank_simulation(app(web(PROBE)).manifests, durations={"startup": 200})
    cluster.kubectl.set_image("web", "web:v2")
    assert not cluster.converge(max_rounds=5)
    assert cluster.converge()


@pytest.mark.costly
def test_converge_gives_up_on_a_container_that_never_starts_in_time(tank_simulation, app):
    manifests = app(
        web(f"{PROBE}, livenessProbe: {{tcpSocket: {{port: 80}}}}", replicas=1)
    ).manifests
    cluster = tank_simulation(manifests, durations={"startup": 60})
    cluster.kubectl.set_image("web", "web:v2")
    assert not cluster.converge()


@pytest.mark.costly
@pytest.mark.parametrize("exit_code", [None, 1])
def test_a_long_job_violates_no_built_in_invariant(tank_simulation, app, exit_code):
    manifests = app(job(exit_code)).manifests
    cluster = tank_simulation(manifests, durations={"run": 1700}, start_converged=False)
    end_run(cluster._wavetank)
    status = cluster.state.get("Job", "migrate").status
    assert (status.succeeded, status.failed) == ((0, 2) if exit_code else (1, 0))


@pytest.mark.costly
def test_a_long_shutdown_violates_no_built_in_invariant(tank_simulation, app):
    manifest = web(PROBE, strategy="Recreate", pod="\n      terminationGracePeriodSeconds: 900")
    cluster = tank_simulation(app(manifest).manifests, durations={"shutdown": 800})
    cluster.kubectl.set_image("web", "web:v2")
    end_run(cluster._wavetank)
    assert len(cluster.state.serving_pods("web")) == 2


@pytest.mark.slow
def test_apply_merges_alike_under_all_assumptions(app):
    test = app(web())()._wavetank_test
    assert test.cluster.setup_under(Assumptions(("startup",))).sources == test.setup().sources != {}


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins", "only_singles")
def test_the_image_after_one_with_a_behaviour_has_durations(app):
    options = {"behaviours": {"web:v1": Behaviour(memory="10Mi")}, "vary": ["durations"]}
    assert brief_counterexample(released(app(one_pod()), **options)).machine.assumptions
    summary = run_test(released(app(one_pod(PROBE)), **options))
    assert "start-up 0 to 30 s" in summary
    assert "except that" not in summary


def test_a_deployment_and_a_cron_job_may_share_a_name(app):
    config = load_manifest_model([app(deployment("report"), cron_job()).manifests]).config
    assert duration_ranges(config, {}).varying() == ("startup", "shutdown", "run", "creation")


def test_a_declared_range_is_varied_for_workloads_that_rules_create(app):
    config = load_manifest_model([app(web()).manifests]).config
    ranges = duration_ranges(config, {"run": (0, 60)})
    assert "run" in ranges.varying()
    assert "a Job's run 0 to 60 s" in ranges.describe(lambda key, name, each: each)


@pytest.mark.slow
def test_a_lag_beyond_the_limit_is_refused(tank_simulation, app):
    with pytest.raises(BadInput, match="endpoints: expected whole seconds up to 300"):
        tank_simulation(app(web(), SERVICE).manifests, durations={"endpoints": 301})


@pytest.mark.costly
def test_the_lag_of_a_configuration_has_a_threshold(app):
    options = {"ok": requests_succeed("web"), "config": KubeConfig(endpoint_lag=9), "vary": ()}
    trace = counterexample(released(app(one_pod(pre_stop(4)), SERVICE), margins=True, **options))
    assert "reach the proxies in under 4 s" in sections(trace)["Margin"][0]


@pytest.mark.costly
def test_a_trace_stays_packed_if_its_placement_is_renamed(app):
    machine = released(app(web(PROBE, replicas=3)), faults={"crash_node": 1}, vary=["placement"])
    trace = counterexample(machine)
    renamed = evolve(trace.machine, assumptions=("placement=packed on node n1 and in zone a",))
    assert machine.replay_trace(evolve(trace, machine=renamed)).outcome == "same"


@pytest.mark.costly
@pytest.mark.usefixtures("only_singles")
def test_the_summary_says_what_the_search_for_placements_left_out(app, monkeypatch):
    monkeypatch.setattr("wavetank.search.assumptions.placement_trials.MAX_CLASSES", 0)
    summary = run_test(released(app(web(PROBE)), vary=["placement"]))
    assert (
        "not tried: other durations; some placements, because only the 0 largest of 1 kinds"
        in summary
    )


@pytest.mark.costly
def test_a_generated_cluster_says_that_nothing_was_varied():
    class Generated(KubeMachine):
        pass

    assert "neither durations nor placement were varied" in run_test(Generated)
