"""The trace of a large cluster costs what its steps change, and still reveals drift."""

from hashlib import blake2b
from unittest.mock import Mock

import pytest
from attrs import evolve

from examples.busy_day import APP, DURATIONS, NODE
from wavetank.core.runs.run import initial_state, state_after, state_digests
from wavetank.core.traces.drift import first_drifted_step
from wavetank.model.assembled import warm_start
from wavetank.model.digest import TREE_PREFIX, make_caching_digest
from wavetank.stateful.execution.run_failures import failure_from
from wavetank.stateful.traces.machine_traces import build_plain_test_trace

pytestmark = pytest.mark.slow


@pytest.fixture
def start(tank_simulation, tmp_path, monkeypatch):
    monkeypatch.setattr("wavetank.core.runs.run.MAX_SMALL_CLUSTER_OBJECTS", 0)

    def started(services):
        documents = [NODE.format(name=f"n{n}", zone="a") for n in range(2)]
        documents += [APP.format(name=f"app{n}") for n in range(services)]
        path = tmp_path / f"fleet-{services}.yaml"
        path.write_text("---\n".join(documents))
        cluster = tank_simulation(path, durations=DURATIONS, check_model=False)
        assert cluster.kubectl.set_image("app0", "next")
        cluster.run_for(2)
        assert len(cluster.state.pods_of("app0")) == 4
        return cluster

    return started


def trace_of(cluster):
    failure = failure_from(cluster._wavetank, AssertionError())
    return build_plain_test_trace(evolve(failure, ends=False), None, "test", None)


@pytest.mark.costly
def test_bytes_hashed_for_a_step_hardly_grow_with_untouched_services(start, monkeypatch):
    sizes = []

    def counting(data=b"", **options):
        hashed = blake2b(data, **options)
        sizes.append(len(data))
        return CountingHash(hashed, sizes)

    def bytes_per_step(services):
        run = start(services)._wavetank.run
        initial_state(run.model, run.config)
        with monkeypatch.context() as patch:
            patch.setattr("wavetank.model.digest.blake2b", counting)
            totals = []
            for actions in ((), run.actions):
                sizes.clear()
                state_digests(run.model, run.config, actions)
                totals.append(sum(sizes))
        return totals[0], (totals[1] - totals[0]) / len(run.actions)

    small_state, small_step = bytes_per_step(1)
    large_state, large_step = bytes_per_step(6)
    # What remains is a hash for each entry in the changed segments of maps.
    assert large_step - small_step < (large_state - small_state) / 10


class CountingHash:
    def __init__(self, hashed, sizes):
        self.hashed = hashed
        self.sizes = sizes
        self.digest = hashed.digest
        self.hexdigest = hashed.hexdigest

    def update(self, data):
        self.sizes.append(len(data))
        self.hashed.update(data)


def test_report_takes_no_second_warm_up_and_its_digests_are_those_of_a_replay(start, monkeypatch):
    cluster = start(1)
    assert cluster.kubectl.apply(APP.format(name="new"))
    assert cluster.kubectl.cordon("n0")
    assert cluster.inject("crash_node", "n1")
    rounds = Mock(wraps=warm_start.run_fair_round)
    monkeypatch.setattr(warm_start, "run_fair_round", rounds)
    trace = trace_of(cluster)
    assert not rounds.called
    assert first_drifted_step(evolve(trace, config=evolve(trace.config))) is None
    assert rounds.called


def test_drift_is_seen_with_either_kind_of_digest(start):
    cluster = start(1)
    trace = trace_of(cluster)
    assert all(each.startswith(TREE_PREFIX) for each in trace.digests)
    model = cluster._wavetank.model
    states = [initial_state(model, trace.config)]
    for action in trace.actions:
        states.append(state_after(model, states[-1], action))
    flat = evolve(trace, digests=tuple(map(make_caching_digest(), states)))
    other_image = (evolve(trace.actions[0], image="other"), *trace.actions[1:])
    for saved in (trace, flat):
        assert first_drifted_step(saved) is None
        assert first_drifted_step(evolve(saved, actions=other_image)) == 1
