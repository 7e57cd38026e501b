"""The work of the built-in invariants follows what changes, not the size of the cluster."""

import pytest

from tests.support.fleets import counting_calls, document, service, write

pytestmark = pytest.mark.costly

MAX_CALLS_PER_NEIGHBOUR = 400
"""The checks of a binding read all placed pods, as the scheduler does."""

TRIAL_SYNCS = [
    "controller_enqueues_event_that_needs_reconcile",
    "controller_requeues_time_based_work",
]
"""These sync every key, and are therefore not checked in large clusters."""


def node(name, pool):
    found = document("v1", "Node", name, status={"allocatable": {"cpu": "8", "pods": "110"}})
    found["metadata"]["labels"] = {"pool": pool, "kubernetes.io/hostname": name}
    return found


def calls_by_phase(tank_simulation, folder, neighbours):
    documents = [node("n1", "web"), node("n2", "web"), node("n3", "rest")]
    documents += service("web", nodeSelector={"pool": "web"})
    for number in range(neighbours):
        documents += service(f"other{number}", nodeSelector={"pool": "rest"})
    cluster = tank_simulation(
        write(folder, documents),
        durations={"startup": 5, "endpoints": 2},
        skip_invariants=TRIAL_SYNCS,
    )
    assert cluster.kubectl.scale("web", 3)  # this builds the indexes
    cluster.run_for(700)  # past the progress deadlines of the start
    phases = {
        "rollout": lambda: cluster.kubectl.set_image("web", "web:2"),
        "drain": lambda: cluster.kubectl.drain("n1"),
        "node loss": lambda: cluster.kubectl.uncordon("n1") and cluster.inject("crash_node", "n2"),
    }
    calls = {}
    for name, begin in phases.items():
        with counting_calls("wavetank.invariants") as calls[name]:
            assert begin()
            cluster.run_for(420)
        assert len(cluster.state.serving_pods("web")) == 3
    return calls


def test_untouched_services_add_little_work(tank_simulation, tmp_path):
    few, many = (calls_by_phase(tank_simulation, tmp_path, count) for count in (2, 12))
    for phase in few:
        added = many[phase] - few[phase]
        assert added.total() < 10 * MAX_CALLS_PER_NEIGHBOUR, (phase, added.most_common(5))
