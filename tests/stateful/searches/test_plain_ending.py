"""When a plain test ends, its claims are decided, also with the times that it has not declared."""

import pytest

from tests.stateful.traffic_apps import app, manifest, write
from tests.support.apart import run_pytest_in_fork
from wavetank import Behaviour, SimulationFactory, key_of
from wavetank.cli import main
from wavetank.core.output.brief import briefly
from wavetank.stateful import operations_finish, requests_succeed

pytestmark = pytest.mark.slow

NO_EVICTION = manifest(
    "policy/v1",
    "PodDisruptionBudget",
    "web",
    {"maxUnavailable": 0, "selector": {"matchLabels": {"app": "web"}}},
)


@pytest.fixture
def factory(request):
    """Clusters that the test ends itself, with ``finish``."""
    with SimulationFactory(request.node, is_trial=True) as factory:
        yield factory


@pytest.fixture
def start(factory, tmp_path):
    def start(documents, **options):
        return factory(write(tmp_path, documents), check_model=False, **options)

    return start


def failure_at_end(factory):
    try:
        factory.finish()
    except AssertionError as error:
        return str(error)
    return ""


def node_of_web(cluster):
    return cluster.state.pods_of("web")[0].spec.node_name


@pytest.mark.costly
@pytest.mark.parametrize(
    ("documents", "durations", "cause"),
    [
        (app(), {}, ""),
        (app(sleep=0), {}, "has stopped"),
        (app(sleep=0), {"startup": 30}, "has stopped"),
        (app(probe=False), {"endpoints": 2}, "does not listen"),
        (app(probe=False, sleep=25), {"endpoints": 20}, "does not listen"),
        (app(sleep=0, probe=False), {"startup": 0, "endpoints": 0}, ""),
    ],
)
def test_each_time_is_assumed_unless_it_is_declared(factory, start, documents, durations, cause):
    cluster = start(documents, durations=durations)
    cluster.claim(requests_succeed("web"))
    cluster.kubectl.set_image("web", "web:2")
    failure = failure_at_end(factory)
    assert cause in failure if cause else not failure


@pytest.mark.parametrize("accepts", [None, True])
def test_a_server_closes_at_sigterm_unless_declared_to_accept(factory, start, accepts):
    cluster = start(
        app(sleep=0), behaviours={"web:1": Behaviour(stops_in=25, accepts_after_sigterm=accepts)}
    )
    cluster.claim(requests_succeed("web"))
    cluster.kubectl.delete(cluster.state.pods_of("web")[0])
    assert ("does not listen" in failure_at_end(factory)) is (accepts is None)


@pytest.mark.parametrize("repair", ["heal", "converge"])
def test_a_repaired_node_routes_requests_again(factory, start, repair):
    cluster = start(app())
    cluster.claim(requests_succeed("web", within=100))
    for node in cluster.state.nodes:
        cluster.inject("crash_node", node)
        cluster.run_for(5)
        getattr(cluster, repair)()
        cluster.run_for(120)
    assert not failure_at_end(factory)


@pytest.mark.parametrize("repair", ["heal", "converge"])
def test_a_repaired_probe_passes_again(factory, start, repair):
    cluster = start(app())
    cluster.claim(requests_succeed("web", allow_partial=True))
    for pod in cluster.state.pods_of("web"):
        assert cluster.inject("lose_readiness", key_of(pod))
        cluster.run_for(30)
        getattr(cluster, repair)()
        cluster.run_for(30)
    assert not failure_at_end(factory)


@pytest.mark.costly
def test_without_a_lag_a_pod_needs_no_hook(factory, start):
    cluster = start(app(sleep=0), durations={"endpoints": 0})
    cluster.claim(requests_succeed("web"))
    for _ in range(3):
        cluster.kubectl.delete(cluster.state.pods_of("web")[0])
        cluster.run_for(20)
    assert not failure_at_end(factory)


@pytest.mark.parametrize(
    ("within", "heals", "fails"), [(90, False, True), (90, True, False), (600, False, False)]
)
def test_an_open_deadline_is_decided(factory, start, within, heals, fails):
    cluster = start(app(replicas=1))
    cluster.claim(requests_succeed("web", within=within))
    cluster.inject("crash_node", node_of_web(cluster))
    cluster.run_for(30)
    if heals:
        cluster.heal()
    assert bool(failure_at_end(factory)) is fails


@pytest.mark.parametrize("looks", [False, True])
def test_only_a_wait_for_the_pods_lasts_longer_in_the_second_run(factory, start, looks):
    cluster = start(app())
    cluster.claim(requests_succeed("web"))
    cluster.kubectl.apply(app("green")[0])
    cluster.run_for(1)
    if looks:
        assert len(cluster.state.ready_pods("green")) == 2
    cluster.kubectl.patch("service/web", {"spec": {"selector": {"app": "green"}}})
    assert bool(failure_at_end(factory)) is not looks


def test_a_claim_does_not_see_what_was_over_when_its_checks_began(factory, start):
    cluster = start(app(sleep=0, probe=False))
    cluster.kubectl.scale("web", 1)
    cluster.run_for(1)
    cluster.claim(requests_succeed("web"))
    with cluster.unchecked():
        cluster.kubectl.scale("web", 3)
        cluster.run_for(1)
    cluster.run_for(20)
    assert not failure_at_end(factory)


@pytest.mark.costly
@pytest.mark.parametrize(("sleep", "fails"), [(5, False), (0, True)])
def test_a_final_deletion_neither_fails_a_claim_nor_hides_a_failure(factory, start, sleep, fails):
    cluster = start(app(sleep=sleep))
    cluster.claim(requests_succeed("web"))
    cluster.kubectl.set_image("web", "web:2")
    cluster.kubectl.delete("deployment/web")
    assert bool(failure_at_end(factory)) is fails


def test_a_final_deletion_does_not_hide_a_blocked_drain(factory, start):
    cluster = start([*app(), NO_EVICTION])
    cluster.claim(operations_finish())
    cluster.kubectl.drain(node_of_web(cluster))
    cluster.kubectl.delete("deployment/web")
    assert "has not finished" in failure_at_end(factory)


@pytest.mark.costly
def test_a_final_deletion_can_be_the_repair(factory, start):
    canary = app(probe=False)[0]
    canary["metadata"]["name"] = "canary"
    canary["spec"]["template"]["spec"]["containers"][0]["image"] = "web:2"
    cluster = start(app(), behaviours={"web:2": Behaviour(ports=(1,))})
    cluster.claim(requests_succeed("web", within=60))
    cluster.kubectl.apply(canary)
    cluster.run_for(10)
    assert cluster.state.failing_requests("web")
    cluster.kubectl.delete("deployment/canary")
    assert not failure_at_end(factory)


def test_a_final_deletion_can_be_the_step_under_test(factory, start):
    cluster = start([*app(sleep=0), app("green")[0]])
    cluster.claim(requests_succeed("web"))
    cluster.kubectl.patch("service/web", {"spec": {"selector": {"app": "green"}}})
    cluster.run_for(0)
    cluster.kubectl.delete("deployment/web")
    assert "has stopped" in failure_at_end(factory)


@pytest.mark.parametrize("deleted", ["service/web", "deployment/web"])
def test_an_outage_that_a_test_sees_after_its_own_deletion_violates_its_claim(start, deleted):
    cluster = start(app())
    cluster.claim(requests_succeed("web"))
    with pytest.raises(AssertionError, match="requests to web fail"):
        cluster.kubectl.delete(deleted)
        cluster.run_for(60)


@pytest.mark.parametrize("within", [None, 10])
def test_the_summary_does_not_say_that_a_caught_claim_held(factory, start, within):
    cluster = start(app())
    cluster.claim(requests_succeed("web", within=within))
    with pytest.raises(AssertionError, match="requests to web fail"):
        cluster.inject("crash_node", node_of_web(cluster))
        cluster.run_for(30)
    assert not failure_at_end(factory)
    (summary,) = factory.describe()
    (brief,) = briefly([summary])
    assert "in one run, it caught a failed claim or invariant under crash_node" in brief
    assert "its checks" not in brief
    assert "; it caught a failed claim or invariant" in summary


PROJECT = """
import pytest
from wavetank.stateful import requests_succeed

@pytest.fixture
def cluster(tank_simulation):
    cluster = tank_simulation("app.yaml", durations={"shutdown": 10})
    cluster.claim(requests_succeed("web"))
    yield cluster
    cluster.kubectl.delete("service/web")

def test_rollout(cluster):
    cluster.kubectl.set_image("web", "web:2")
    assert cluster.kubectl.rollout_status("web", timeout=7)

def test_scale_up(cluster):
    cluster.kubectl.scale("web", 3)

def test_no_cluster(tank_simulation):
    assert 1 == 2
"""


@pytest.mark.costly
def test_a_fixtures_claim_fails_with_its_assumptions_and_a_trace(tmp_path, capsys):
    write(tmp_path, app(sleep=0))
    (tmp_path / "test_it.py").write_text(PROJECT)
    output = run_pytest_in_fork(tmp_path, "-q", "--tank-fix-seconds=0").stdout.str()
    assert "2 failed, 1 passed" in output and " error" not in output.splitlines()[-1]
    assert "closed its port at SIGTERM while kube-proxy" in output
    assert 'declare "web": {"accepts_after_sigterm": True} in durations' in output
    assert 'durations={"endpoints": SECONDS}' in output
    assert 'durations={"startup": SECONDS}' not in output
    assert "and for requests also endpoints 2 s, startup 5 s" in output
    assert "cannot be replayed" not in output

    (trace,) = (tmp_path / "traces").glob("*.json")
    main(["replay", str(trace)])
    assert "steps replayed" in capsys.readouterr().out
