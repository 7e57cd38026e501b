"""The search goes first for a control plane's leaders, and for the main pairs."""

import pytest
from hypothesis.stateful import invariant

from tests.stateful.apps import counterexample, run_test
from tests.stateful.control_plane.test_leaders import Plane
from tests.stateful.searches.test_climb import only_climb  # noqa: F401
from wavetank import ControlPlaneConfig, writes_succeed
from wavetank.model.cluster.host_faults import CrashHost, PauseMember
from wavetank.model.cluster.servers import CrashServer
from wavetank.model.cluster.zone_loss import LoseZone
from wavetank.search.timelines.leader_targets import leader_rank
from wavetank.search.timelines.search import TimelineSearch
from wavetank.search.timelines.visits import SearchStage
from wavetank.stateful import FullMachine, KubeMachine

pytestmark = pytest.mark.slow


@pytest.fixture
def played(monkeypatch):
    """The stage and the rank of each timeline that is played."""
    found = []
    original = TimelineSearch._record

    def record(self, task, result, cached_steps=None):
        found.append((task.stage, task.slot and task.slot.rank))
        original(self, task, result, cached_steps)

    monkeypatch.setattr(TimelineSearch, "_record", record)
    return found


class TwoCrashes(Plane):
    control_plane = ControlPlaneConfig(hosts=5, etcd_leader="cp4", lease_holder="cp4")
    faults = {"crash_host": 2}
    writes = writes_succeed(within=2)


def test_disturbances_rank_by_the_roles_that_they_hit(tank_simulation):
    topology = ControlPlaneConfig(hosts=3, etcd_leader="cp2", lease_holder="cp3")
    cluster = tank_simulation(machine=FullMachine, control_plane=topology, check_model=False)
    rank = leader_rank(cluster.state.plane)
    hits = (
        CrashHost("cp2"),
        CrashHost("cp3"),
        PauseMember(2),
        CrashServer("api-3"),
        LoseZone("zone-b"),
    )
    misses = CrashHost("cp1"), PauseMember(3), CrashServer("api-2"), LoseZone("zone-a")
    assert set(map(rank, hits)) == {-1}
    assert set(map(rank, misses)) == {0}


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins")
def test_a_second_crash_hits_the_new_leader_among_the_first_pairs(played, whole_search):
    trace = counterexample(TwoCrashes)
    assert sum(isinstance(each, CrashHost) for each in trace.actions) == 2
    assert 0 < sum(stage is SearchStage.PAIRS for stage, _ in played) <= 3


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins", "only_climb", "whole_search")
def test_the_climb_prolongs_an_election():
    trace = counterexample(TwoCrashes)
    assert sum(isinstance(each, CrashHost) for each in trace.actions) == 2


@pytest.mark.costly
def test_the_main_pairs_begin_before_the_other_timings(played):
    class Deletes(KubeMachine):
        start_converged = True
        faults = {}
        user_operations = ["delete_pod"]
        max_user_operations = 2
        vary = ()
        timeline_jobs = 1

        @invariant()
        def exists(self):
            assert self.state.get("Deployment", "web")

    run_test(Deletes, stateful_step_count=30)
    first_timing = [stage for stage, _ in played].index(SearchStage.VARIATIONS)
    assert (SearchStage.PAIRS, 0) in played[:first_timing]
