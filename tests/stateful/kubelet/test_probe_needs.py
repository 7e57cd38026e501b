"""A probe fails while a Service that it needs does not answer."""

import pytest

from tests.stateful.cascade_apps import HTTP, TCP, ready, restarts, server
from tests.stateful.traffic_apps import manifest, write
from wavetank import Behaviour
from wavetank.core.errors import BadInput
from wavetank.search.reduction.dependencies import DependencyGraph

NEEDS = "wavetank.dev/probe-needs"
SCRIPTED = pytest.mark.parametrize(
    "behaviours", [{}, {"web:1": Behaviour()}], ids=["plain", "scripted"]
)


@pytest.fixture
def start(tank_simulation, tmp_path):
    def run(*others, web=None, **options):
        documents = [*server("web", 2, **web or {}), *server("cache", 1), *others]
        return tank_simulation(write(tmp_path, documents), **{"check_model": True} | options)

    return run


@pytest.mark.costly
@SCRIPTED
@pytest.mark.parametrize(
    ("probe", "ready_pods", "is_restarted"),
    [("readiness", 0, False), ("liveness", None, True), ("startup", 2, False)],
)
def test_only_the_declared_probe_fails(start, behaviours, probe, ready_pods, is_restarted):
    web = {"livenessProbe": HTTP, "startupProbe": HTTP}
    cluster = start(web=web, behaviours=behaviours, probe_needs={"web": {probe: "cache"}})
    cluster.kubectl.scale("cache", 0)
    cluster.run_for(20)
    assert (ready(cluster, "web"), restarts(cluster, "web")) == (2, 0)
    cluster.run_for(15)
    assert bool(restarts(cluster, "web")) == is_restarted
    assert ready_pods in (None, ready(cluster, "web"))
    cluster.kubectl.scale("cache", 1)
    cluster.run_for(60)
    assert ready(cluster, "web") == 2


@pytest.mark.slow
@SCRIPTED
@pytest.mark.parametrize("probe", ["readiness", "startup"])
def test_a_new_pod_is_never_ready_without_its_service(start, behaviours, probe):
    web = {"startupProbe": HTTP, "annotations": {NEEDS: f"{probe}=cache"}}
    cluster = start(web=web, behaviours=behaviours)
    cluster.kubectl.scale("cache", 0)
    cluster.kubectl.scale("web", 0)
    cluster.run_for(5)
    cluster.kubectl.scale("web", 1)
    assert not cluster.run_until(lambda: ready(cluster, "web"), within=60)
    assert bool(restarts(cluster, "web")) == (probe == "startup")


@pytest.mark.costly
@SCRIPTED
def test_a_start_that_waits_for_itself_survives_a_rollout_but_not_a_cold_start(start, behaviours):
    cluster = start(behaviours=behaviours, probe_needs={"web": "web"})
    cluster.kubectl.rollout_restart("web")
    cluster.run_for(60)
    assert ready(cluster, "web") == 2
    cluster.kubectl.scale("web", 0)
    cluster.run_for(5)
    cluster.kubectl.scale("web", 2)
    assert not cluster.run_until(lambda: ready(cluster, "web"), within=600)


@pytest.mark.slow
def test_a_time_jump_stops_when_the_service_listens_again(start):
    slow = {"slow:1": Behaviour(opens_after=95)}
    cluster = start(
        *server("slow", 1, readinessProbe=None), behaviours=slow, probe_needs={"web": "slow"}
    )
    cluster.inject("container_crashes", f"default/{cluster.state.pods_of('slow')[0].metadata.name}")
    cluster.run_for(90)
    assert not ready(cluster, "web")
    cluster.run_for(20)
    assert ready(cluster, "web") == 2


@pytest.mark.slow
@pytest.mark.parametrize(("needs", "left"), [("cache", 2), ({"readiness": "cache"}, 0)])
def test_a_tcp_probe_needs_a_service_only_if_it_is_named(start, needs, left):
    cluster = start(web={"readinessProbe": TCP}, probe_needs={"web": needs})
    cluster.kubectl.delete("service/cache")
    cluster.run_for(40)
    assert ready(cluster, "web") == left


@pytest.mark.slow
def test_a_network_policy_fails_the_probe(start):
    cluster = start(probe_needs={"web": "cache"})
    spec = {"podSelector": {"matchLabels": {"app": "cache"}}, "policyTypes": ["Ingress"]}
    cluster.kubectl.apply(manifest("networking.k8s.io/v1", "NetworkPolicy", "closed", spec))
    cluster.run_for(40)
    assert not ready(cluster, "web")


@pytest.mark.slow
def test_a_slice_has_what_a_probe_needs(start):
    graph = DependencyGraph(start(*server("other", 1), probe_needs={"web": "cache"}).state)

    def slice_of(name):
        kept = graph.closure([graph.units[f"Service default/{name}"]])
        return {each.obj.metadata.name for each in kept if each.pods}

    assert (slice_of("web"), slice_of("cache")) == ({"web", "cache"}, {"cache"})


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (
            {"probe_needs": {"web": "cach"}},
            "web: the cluster has no Service 'default/cach'; did you",
        ),
        ({"probe_needs": {"web": {"ready": "cache"}}}, "unknown probe 'ready'; choose from"),
        ({"probe_needs": {"web": 3}}, "expected Services by workload"),
        (
            {"web": {"annotations": {NEEDS: "db"}}},
            r"app.yaml:\d+: Deployment default/web: .* no Se",
        ),
    ],
)
def test_a_wrong_need_is_an_error(start, options, message):
    with pytest.raises(BadInput, match=message):
        start(**options)
