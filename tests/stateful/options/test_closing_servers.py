"""Servers that stop accepting connections at SIGTERM, and claims that depend on the opposite."""

import pytest

from tests.stateful.apps import playing_only_singles
from tests.stateful.kubelet.test_container_timing import run_machine
from tests.stateful.traffic_apps import app, write
from wavetank import Behaviour
from wavetank.core.errors import BadInput

pytestmark = pytest.mark.filterwarnings("error::wavetank.stateful.WeakPassWarning")


@pytest.fixture
def start(tank_simulation, tmp_path):
    def start(sleep=0, **options):
        return tank_simulation(write(tmp_path, app(sleep=sleep)), **options)

    return start


def failures_after_a_deletion(cluster, **options):
    cluster.kubectl.delete(cluster.state.pods_of("web")[0])
    if not cluster.run_until(lambda state: state.failing_requests("web", **options), within=12):
        return set()
    return {each.reason for each in cluster.state.failing_requests("web", **options)}


def in_durations(accepts):
    return {
        "durations": {"web": {"shutdown": 25, "accepts_after_sigterm": accepts}, "endpoints": 2}
    }


def for_all_workloads(accepts):
    return {"durations": {"shutdown": 25, "accepts_after_sigterm": accepts, "endpoints": 2}}


def in_behaviours(accepts):
    behaviour = Behaviour(stops_in=25, accepts_after_sigterm=accepts)
    return {"behaviours": {"web:1": behaviour}, "durations": {"endpoints": 2}}


@pytest.mark.costly
@pytest.mark.parametrize("declare", [in_durations, for_all_workloads, in_behaviours])
def test_a_closing_server_needs_a_pre_stop_hook(start, declare):
    assert failures_after_a_deletion(start(**declare(False))) == {"pod not listening"}
    assert not failures_after_a_deletion(start(**declare(True)))


@pytest.mark.slow
def test_a_closing_server_finishes_its_open_requests(start):
    cluster = start(sleep=5, **in_durations(False))
    assert not failures_after_a_deletion(cluster, connection_seconds=20)
    assert len(cluster.state.objects("Pod")) == 3


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (in_durations(0), "web: accepts_after_sigterm: expected True or False, found 0"),
        (for_all_workloads({}), "accepts_after_sigterm: expected True or False"),
        ({"durations": {"web": {"accept_after_sigterm": True}}}, "accepts_after_sigterm"),
        (
            in_behaviours(None) | {"durations": {"web": {"accepts_after_sigterm": True}}},
            "has a Behaviour; set accepts_after_sigterm there",
        ),
    ],
)
def test_a_wrong_declaration_is_an_error(start, options, message):
    with pytest.raises(BadInput, match=message):
        start(**options)


IN_DURATIONS = 'declare "web": {"accepts_after_sigterm": True} in durations'
IN_BEHAVIOUR = "declare accepts_after_sigterm=True in the Behaviour of web:1"
ONLY_SHUTDOWN = {"durations": {"web": {"shutdown": 25}, "endpoints": 2}}
UNDECLARED = [(ONLY_SHUTDOWN, IN_DURATIONS), (in_behaviours(None), IN_BEHAVIOUR)]


@pytest.mark.costly
@pytest.mark.parametrize("vary", [(), ("durations",)])
@pytest.mark.parametrize(("options", "advice"), UNDECLARED, ids=["durations", "behaviour"])
def test_a_machine_fails_if_its_claim_depends_on_accepting(tmp_path, options, advice, vary):
    with playing_only_singles(), pytest.raises(AssertionError) as caught:
        run_machine(tmp_path, app(sleep=0), vary=vary, **options)
    assert advice in " ".join(" ".join(caught.value.__notes__).split())
    with playing_only_singles():
        run_machine(tmp_path, app(sleep=5), vary=vary, **options)


@pytest.mark.costly
def test_the_declaration_settles_a_machine(tmp_path):
    run_machine(tmp_path, app(sleep=0), **in_durations(True))
    with pytest.raises(AssertionError) as caught:
        run_machine(tmp_path, app(sleep=0), **in_durations(False))
    assert "closed its port at SIGTERM" in " ".join(" ".join(caught.value.__notes__).split())
