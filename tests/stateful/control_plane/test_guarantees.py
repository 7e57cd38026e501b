"""Progress is demanded while faults remain, and excused only for anomaly K6."""

from itertools import permutations

import pytest

from tests.stateful.control_plane.observe import scales, seconds_until
from wavetank import ControlPlaneConfig, Defect, InvariantViolation, SourceEdit
from wavetank.core.defects.bank import put_back
from wavetank.invariants.full.availability import ELECTION_SECONDS, RECONCILE_SECONDS
from wavetank.stateful import FullMachine

pytestmark = pytest.mark.slow


@pytest.fixture
def checked(tank_simulation):
    def start(**topology):
        config = ControlPlaneConfig(**topology)
        return tank_simulation(
            "web.yaml", machine=FullMachine, control_plane=config, check_model=True
        )

    return start


def edited(module, function, old, new):
    edit = SourceEdit(f"wavetank.model.{module}", function, old, new)
    return put_back(
        Defect(id="X", name="x", title="", source="", model="full", breaks=(), edits=(edit,))
    )


@pytest.mark.costly
def test_an_api_server_that_stays_on_a_crashed_member_is_caught(checked):
    """The invariants that wait for every fault to be healed cannot see this."""
    with edited("cluster.etcd_endpoints", "endpoints_of", "return voters", "return voters[:1]"):
        cluster = checked()
        assert cluster.kubectl.scale("web", 3) and cluster.inject("crash", 1)
        with pytest.raises(InvariantViolation, match="replicas_converge_while_one_host_is_healthy"):
            cluster.run_for(RECONCILE_SECONDS + 5)
    assert cluster.state.leader() == 2


@pytest.mark.costly
def test_members_that_never_campaign_are_caught(checked):
    cluster = checked(hosts=3)
    with edited("raft.group.clocks", "_why_not_tick", "if group.is_stalled(", "if bool("):
        assert cluster.inject("crash", 1)
        with pytest.raises(InvariantViolation, match="etcd_has_leader_while_quorum_is_healthy"):
            cluster.run_for(ELECTION_SECONDS + 5)
    assert cluster.state.leader() is None


@pytest.mark.costly
@pytest.mark.parametrize(
    "cuts",
    [[(1, 2)], [(2, 1)], [(1, 2), (1, 3)], [(2, 1), (3, 1)], [(1, 2), (3, 1)], [(1, 3), (2, 3)]],
    ids=str,
)
def test_stacked_etcd_keeps_both_guarantees_under_one_way_cuts(checked, cuts):
    cluster = checked(hosts=3)
    assert all(cluster.inject("cut", *link) for link in cuts)
    cluster.run_for(25)
    assert scales(cluster)
    cluster.run_for(ELECTION_SECONDS)


def test_without_a_quorum_nothing_is_demanded(checked):
    cluster = checked(hosts=3)
    assert cluster.kubectl.scale("web", 3)
    assert all(cluster.inject("cut", *link) for link in permutations((1, 2, 3), 2))
    cluster.run_for(RECONCILE_SECONDS + 5)
    assert cluster.state.leader() is None and len(cluster.state.ready_pods("web")) == 2


@pytest.mark.costly
def test_a_reachable_member_without_a_leader_is_excused(checked):
    cluster = checked(hosts=3, etcd="external")
    assert cluster.inject("isolate", 3)
    is_lost = lambda state: not state.controller_leader("replicaset-controller")  # noqa: E731
    assert seconds_until(cluster, is_lost, within=60)
    assert cluster.state.leader() == 1
