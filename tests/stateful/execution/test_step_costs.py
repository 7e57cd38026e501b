"""The work of a step does not grow with the Services that it leaves alone."""

import cProfile
import pstats
from functools import partial

import pytest

from examples.busy_day import APP, DURATIONS, NODE
from wavetank import requests_succeed
from wavetank.engine.acceptance.outages import MAX_KEPT_DISTURBANCES
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.assembled import fair_round
from wavetank.model.cluster import informers, process_actions
from wavetank.model.cluster.initial_addresses import with_service_addresses
from wavetank.model.cluster.request_cache import RequestCache
from wavetank.model.cluster.request_changes import RequestChanges
from wavetank.model.controllers import disruption
from wavetank.model.evolve import evolve
from wavetank.model.services import proxy
from wavetank.stateful.execution import budgets

pytestmark = pytest.mark.slow

CONFIG_MAP = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"}}
JOB = """
apiVersion: batch/v1
kind: Job
metadata: {name: once}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: once}]}}}
"""


@pytest.fixture
def start(tank_simulation, tmp_path):
    def started(services, nodes=3):
        documents = [NODE.format(name=f"n{n}", zone="a") for n in range(nodes)]
        documents += [APP.format(name=f"app{n}") for n in range(services)]
        path = tmp_path / f"fleet-{services}.yaml"
        path.write_text("---\n".join(documents))
        return tank_simulation(path, durations=DURATIONS, check_model=False)

    return started


def roll_out(cluster, name):
    assert cluster.kubectl.set_image(name, "next")
    assert cluster.kubectl.rollout_status(name)
    cluster.run_for(10)


def calls_of(monkeypatch, module, name):
    calls = []
    function = getattr(module, name)
    monkeypatch.setattr(module, name, lambda *args: calls.append(args) or function(*args))
    return calls


@pytest.mark.costly
def test_a_rollout_among_more_services_makes_hardly_more_calls(start):
    def calls_among(services):
        cluster = start(services)
        cluster.claim(requests_succeed("*", within=60))
        roll_out(cluster, "app0")  # builds the indexes
        profile = cProfile.Profile()
        profile.runcall(roll_out, cluster, "app1")
        return pstats.Stats(profile).total_calls

    assert calls_among(60) < 1.2 * calls_among(15)


def test_proxies_build_the_same_rules_once(start, monkeypatch):
    cluster = start(1, nodes=20)
    builds = calls_of(monkeypatch, proxy, "build_service_chains")
    syncs = calls_of(monkeypatch, proxy._SharedRules, "for_node")
    roll_out(cluster, "app0")
    assert 0 < len(builds) < len(syncs) / 2


def test_a_rollout_syncs_only_its_own_budget(start, monkeypatch):
    cluster = start(2)
    syncs = calls_of(monkeypatch, disruption, "_controller_scale")
    roll_out(cluster, "app0")
    assert {owner.name.partition("-")[0] for _, _, owner in syncs} == {"app0"}


def test_a_long_test_keeps_no_state_for_each_operation(start):
    cluster = start(1)
    for version in range(MAX_KEPT_DISTURBANCES + 3):
        assert cluster.kubectl.set_image("app0", f"next:{version}")
    assert len(cluster._wavetank.watchers.outages.disturbances) == MAX_KEPT_DISTURBANCES


def test_informers_with_copies_of_a_cache_share_it_again(start, monkeypatch):
    def distinct_caches():
        return len({id(e.objects) for e in cluster.state.informers["EndpointSlice"].values()})

    cluster = start(2)
    with monkeypatch.context() as patch:
        patch.setattr(informers, "_known_updates", lambda change: {})
        roll_out(cluster, "app0")
    assert distinct_caches() > 3
    roll_out(cluster, "app1")
    assert distinct_caches() == 1


def warmed_up(run):
    """Take the rounds of the warm-up again. The tests of this folder share ``model.start``."""
    state = run.model.start(evolve(run.config, warm_up=0))
    for _ in range(run.config.warm_up):
        state = fair_round.run_fair_round(run.model, state)
    return state


@pytest.mark.costly
def test_a_warm_up_is_the_same_with_events_one_by_one(start, monkeypatch):
    run = start(9)._wavetank.run
    backlogs = calls_of(monkeypatch, informers, "deliverable_events")
    together = warmed_up(run)
    assert {"scheduler", "kube-proxy-n0"} <= {process for _, process, _ in backlogs}
    monkeypatch.setattr(fair_round, "deliver_backlog", lambda plane, *_: plane)
    assert warmed_up(run) == together


def test_the_start_shares_the_turns_of_proxies_and_reaches_the_same_state(start, monkeypatch):
    run = start(3, nodes=8)._wavetank.run
    syncs = calls_of(monkeypatch, process_actions, "start_reconcile")

    def start_and_syncs():
        syncs.clear()
        state = warmed_up(run)
        return state, sum(each.name.startswith("kube-proxy") for _, each, _ in syncs)

    shared, few = start_and_syncs()
    monkeypatch.setattr(fair_round, "MIN_NODES_TO_SHARE", 100)
    alone, many = start_and_syncs()
    assert shared == alone
    assert 0 < 4 * few < many


@pytest.mark.costly
@pytest.mark.parametrize(
    ("manifest", "replays"),
    [(APP.format(name="new"), 0), (CONFIG_MAP, 0), (JOB, 1)],
    ids=["known kinds", "unwatched kind", "new controller"],
)
def test_apply_repeats_the_run_only_for_a_new_part(start, monkeypatch, manifest, replays):
    cluster = start(1)
    roll_out(cluster, "app0")
    calls = calls_of(monkeypatch, budgets, "replayed_from_start")
    assert cluster.kubectl.apply(manifest)
    cluster.run_for(30)
    assert len(calls) == replays
    run = cluster._wavetank.run
    assert budgets.replayed_from_start(run).state == run.state


def test_services_beyond_the_cidr_get_addresses_of_their_own():
    services = (
        Service(ObjectMeta(f"s{n}"), ServiceSpec(ports=(ServicePort(80),), cluster_ip=stated))
        for n, stated in enumerate([*[""] * 256, "10.0.1.1"])
    )
    addresses = [each.spec.cluster_ip for each in with_service_addresses(tuple(services))]
    assert set(addresses[:253]) == {f"10.0.0.{n}" for n in range(2, 255)}
    assert addresses[253:] == ["10.0.1.0", "10.0.1.2", "10.0.1.3", "10.0.1.1"]


@pytest.mark.costly
@pytest.mark.parametrize("options", [{}, {"allow_partial": True}, {"connection_seconds": 3}])
def test_most_proxies_cause_no_new_request_and_no_change_is_missed(start, options):
    cluster = start(1, nodes=12)
    state = cluster.state
    changes = RequestChanges(state, {}, options)
    without_options = RequestChanges(state, {})
    last = state.failing_requests("app0", **options)
    skipped = 0

    def compare(state):
        nonlocal last, skipped
        found = state.failing_requests("app0", **options)
        is_unchanged = changes.advance(state) == set()
        assert found == last or not is_unchanged
        skipped += bool(without_options.advance(state)) and is_unchanged
        last = found
        return False

    assert cluster.kubectl.set_image("app0", "next")
    assert not cluster.run_until(compare, within=15)
    assert cluster.inject("crash_node", "n0")
    assert not cluster.run_until(compare, within=70)
    assert skipped >= 10


def test_requests_are_searched_again_only_if_an_endpoints_object_comes_or_goes(start):
    plane = start(1)._wavetank.plane
    keys = plane.store.keys
    key = store_key("Endpoints", "default/app0")
    updated, deleted = (
        evolve(plane, store=evolve(plane.store, keys=each))
        for each in (keys.set(key, evolve(keys[key])), keys.discard(key))
    )
    cache = RequestCache()
    states = enumerate((plane, updated, plane, deleted))
    assert [cache.get(state, "query", partial(int, n)) for n, state in states] == [0, 0, 0, 3]
