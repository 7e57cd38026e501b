"""API servers follow etcd on their own; who is connected to one sees what it has seen."""

from __future__ import annotations

import pytest
from attrs import evolve

from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.policy import (
    PodDisruptionBudget,
    PodDisruptionBudgetSpec,
    PodDisruptionBudgetStatus,
)
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.apiserver.requests import Evict
from wavetank.model.client.observed import Answered
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.failures import Crash
from wavetank.model.cluster.process_actions import (
    CatchUp,
    Receive,
    ReceiveAnswer,
    Reconcile,
    Relist,
    Restart,
    Send,
)
from wavetank.model.cluster.servers import (
    COMPACTION_THRESHOLD,
    Compact,
    CrashServer,
    Reconnect,
    RestartServer,
    ServerReceives,
)
from wavetank.model.cluster.users import DeletePod, Drain, Scale
from wavetank.model.frozen_map import FrozenMap


@pytest.fixture
def two(model, port):
    """The port with two API servers, once its pods run; the controllers share them."""
    faults = port.state.config.faults.set("reconnect", 9).set("crash api server", 1)
    port.state = model.start(evolve(port.state.config, api_servers=2, faults=faults))
    port.recover()
    port.api_servers_catch_up()
    port.seen.clear()
    return port


def test_processes_connect_to_api_servers_round_robin(two):
    assert two.state.connections["pod-maker"] == "api-1"
    assert two.state.connections["placer"] == "api-2"


def test_each_api_server_lags_on_its_own(two):
    two.do(Scale("default/web", 4), ServerReceives("api-1"))
    assert (two.state.is_behind("api-1"), two.state.is_behind("api-2")) == (False, True)
    two.do(Receive("pod-maker/Deployment"), Reconcile("pod-maker"), Send("pod-maker"))
    assert len(two.pods()) == 4
    two.do(ServerReceives("api-2"))
    assert two.why_not(Receive("placer/Pod")) == "the watch has no pending events"


def test_a_process_that_starts_at_a_stale_api_server_goes_back_in_time(two):
    two.do(DeletePod("default/web-1", True), CatchUp("pod-maker"))
    assert "default/web-1" not in two.state.informers["Pod"]["pod-maker"].objects
    two.do(Crash("pod-maker"), Reconnect("pod-maker", "api-2"), Restart("pod-maker"))
    assert "default/web-1" in two.state.informers["Pod"]["pod-maker"].objects


def test_running_process_never_relists_an_older_resource_version(two):
    two.do(DeletePod("default/web-1", True), CatchUp("pod-maker"), Reconnect("pod-maker", "api-2"))
    assert (
        two.why_not(Relist("pod-maker/Pod"))
        == "the API server's cache is older than the informer's"
    )
    two.api_servers_catch_up()
    two.do(Relist("pod-maker/Pod"))
    assert "default/web-1" not in two.state.informers["Pod"]["pod-maker"].objects


def test_api_server_crash_closes_watches_and_restart_reloads_etcd(two):
    two.do(Scale("default/web", 4), CrashServer("api-1"))
    assert two.why_not(Relist("pod-maker/Deployment")) == "the API server is down"
    two.do(RestartServer("api-1"), Relist("pod-maker/Deployment"))
    shown = two.state.informers["Deployment"]["pod-maker"].objects["default/web"].obj
    assert shown.spec.replicas == 4


@pytest.mark.slow
def test_a_request_whose_api_server_is_down_waits(two):
    two.do(Scale("default/web", 4), ServerReceives("api-1"))
    two.do(Receive("pod-maker/Deployment"), Reconcile("pod-maker"), CrashServer("api-1"))
    assert two.why_not(Send("pod-maker")) == "the API server is down"
    two.do(Reconnect("pod-maker", "api-2"), Send("pod-maker"))
    assert len(two.pods()) == 4


def test_api_server_relists_after_etcd_compaction(port):
    while port.why_not(Compact()) is not None:
        port.do(PassTime(10))
        for node in port.state.nodes:
            for _ in range(3):
                port.do(*(a for a in (Reconcile(f"kubelet-{node}"),) if not port.why_not(a)))
                port.do(*(a for a in (Send(f"kubelet-{node}"),) if not port.why_not(a)))
    assert len(port.state.store.history) > COMPACTION_THRESHOLD
    port.do(Compact(), ServerReceives("api-1"))
    cache = port.state.servers["api-1"].cache
    assert cache.revision == cache.since == port.state.store.revision
    assert not port.state.is_watching("placer", "Pod")
    port.do(Relist("placer/Pod"))
    assert port.state.is_watching("placer", "Pod")


@pytest.fixture
def guarded(model, port):
    """The port with a budget that lets one pod go, and kubectl about to evict one."""
    guard = PodDisruptionBudget(
        ObjectMeta("guard"), PodDisruptionBudgetSpec(LabelSelector(FrozenMap({"app": "web"})), 1)
    )
    config = port.state.config
    faults = config.faults.set("crash api server", 1)
    objects = (*config.objects, guard)
    port.state = model.start(evolve(config, objects=objects, faults=faults))
    port.recover()
    allowing = evolve(guard, status=PodDisruptionBudgetStatus(1, 3, 1, 3, 1))
    store = port.state.store.put(store_key("PodDisruptionBudget", "default/guard"), allowing)
    port.state = evolve(port.state, store=store)
    port.api_servers_catch_up()
    port.do(Drain("n1"))
    while port.why_not(Send("kubectl")) is None:
        port.do(Send("kubectl"))
    port.do(Reconcile("kubectl"), Send("kubectl"))
    assert isinstance(port.state.processes["kubectl"].running[0].request, Evict)
    return port


def test_eviction_is_two_non_atomic_writes(guarded):
    guarded.do(Send("kubectl"))
    guard = guarded.state.object("PodDisruptionBudget", "default/guard")
    assert guard.status.disruptions_allowed == 0
    assert guarded.pods()[0].metadata.deletion_timestamp is None
    guarded.do(CatchUp("pod-maker"), Send("kubectl"))
    assert guarded.pods()[0].metadata.deletion_timestamp is not None
    assert all(each.handling == FrozenMap() for each in guarded.state.servers.values())


def test_api_server_crash_mid_eviction_spends_pdb_without_deleting(guarded):
    guarded.do(Send("kubectl"), CrashServer("api-1"))
    assert guarded.why_not(Send("kubectl")) == "the request has already been sent"
    guarded.seen.clear()
    guarded.do(ReceiveAnswer("kubectl"))
    (answered,) = guarded.of(Answered)
    assert answered.response.code == 503
    assert guarded.pods()[0].metadata.deletion_timestamp is None


@pytest.mark.parametrize("count", [0, 8])
def test_there_are_one_to_seven_api_servers(count):
    with pytest.raises(ValueError, match="api_servers"):
        KubeConfig(api_servers=count)


def test_unknown_process_name_raises(port):
    with pytest.raises(KeyError, match="unknown process 'deploymnet-controller'"):
        port.cast["deploymnet-controller"]
