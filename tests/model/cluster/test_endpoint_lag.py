"""``endpoint_lag``: proxies run in every Kubernetes model, and see endpoint changes late."""

import pytest

from wavetank.core.models import model_named
from wavetank.core.runs.fair_schedule import FairSchedule
from wavetank.core.variants.restrictions import Restrictions
from wavetank.invariants.deadlines.fair_time import FairTimeTracker
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.assembled.full_state import FullConfig
from wavetank.model.assembled.network import NetworkConfig
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.failures import CrashNode
from wavetank.model.cluster.process_actions import Receive
from wavetank.model.cluster.traffic import Ask
from wavetank.model.cluster.users import Scale
from wavetank.model.evolve import evolve
from wavetank.model.services.outcome import ANSWERED, Requested

CONFIGS = {
    "kube": lambda lag: KubeConfig(endpoint_lag=lag),
    "network": lambda lag: NetworkConfig(endpoint_lag=lag),
    "full": lambda lag: FullConfig(kube=KubeConfig(endpoint_lag=lag)),
}


class Driver:
    """A converged cluster under the fair schedule."""

    def __init__(self, name, lag):
        self.model, self.observed = model_named(name), []
        config = Restrictions(start_converged=True).apply(self.model, CONFIGS[name](lag))
        self.state = self.model.start(config)
        self.schedule = FairSchedule(self.model, lambda: self.state)

    def take(self, *actions):
        for action in actions:
            before, moved = self.state, self.model.step(self.state, action)
            self.state = moved.state
            self.observed += moved.observed
            self.schedule.note(before, action, self.state)

    def run_for(self, seconds):
        for action in self.schedule.run_for(seconds):
            self.take(action)

    def backend_counts(self):
        machines = control_plane_of(self.state).machines.values()
        return [len(c.backends) for m in machines for c in m.forwarding.chains.values()]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "lag"), [("kube", 2), ("kube", 25), ("network", 2), ("full", 2)])
def test_proxies_start_converged_and_see_a_change_after_exactly_the_lag(name, lag):
    driver = Driver(name, lag)
    assert driver.backend_counts() == [3, 3, 3]
    driver.take(Scale("default/web", 1))
    driver.run_for(lag - 1)
    assert driver.backend_counts() == [3, 3, 3]
    driver.run_for(1)
    assert driver.backend_counts() == [1, 1, 1]


@pytest.mark.slow
def test_each_change_has_its_own_delay():
    driver = Driver("kube", 5)
    driver.take(Scale("default/web", 2))
    driver.run_for(3)
    driver.take(Scale("default/web", 1))
    counts = []
    for _ in range(5):
        driver.run_for(1)
        counts.append(driver.backend_counts()[0])
    assert counts == [3, 2, 2, 2, 1]


def test_no_driver_can_deliver_a_change_early_and_the_wait_is_fair_time():
    driver = Driver("kube", 2)
    driver.take(Scale("default/web", 1))
    driver.run_for(0)
    model, state = driver.model, driver.state
    assert "propagating" in model.why_not(state, Receive("kube-proxy-n1/EndpointSlice"))
    later = model.step(state, PassTime(10)).state
    assert FairTimeTracker().fair_seconds(model, state, later) == 2


def test_idle_time_records_nothing():
    driver = Driver("kube", 2)
    driver.take(Scale("default/web", 1))
    driver.run_for(60)
    assert driver.state.propagating == ()


def test_without_lag_the_kube_model_has_no_proxies():
    assert Driver("kube", None).backend_counts() == []


def test_a_node_crash_stops_its_proxy():
    driver = Driver("kube", 0)
    driver.take(CrashNode("n1"))
    assert not driver.state.processes["kube-proxy-n1"].up


@pytest.mark.slow
def test_network_clients_send_requests_while_the_proxies_lag():
    driver = Driver("network", 2)
    driver.take(Scale("default/web", 0))
    driver.run_for(1)
    requests = [each for each in driver.observed if isinstance(each, Requested)]
    assert any(each.outcome.fate != ANSWERED and each.outcome.address for each in requests)
    assert driver.model.why_not(driver.state, Ask("n1", "web.default:80")) is None


@pytest.mark.slow
def test_an_imported_cluster_starts_with_synced_proxies():
    state = Driver("kube", None).state
    kinds = ("Deployment", "ReplicaSet", "Pod", "Service", "EndpointSlice")
    running = tuple(obj for kind in kinds for obj in state.objects(kind))
    plane = model_named("kube").start(evolve(KubeConfig(endpoint_lag=2), running=running))
    chains = (c for m in plane.machines.values() for c in m.forwarding.chains.values())
    assert [len(each.backends) for each in chains] == [3] * 3


@pytest.mark.parametrize("lag", [-1, 301, 1.5, "2", True])
def test_invalid_lag_is_rejected(lag):
    with pytest.raises(ValueError, match="endpoint_lag: expected whole seconds from 0 to 300"):
        KubeConfig(endpoint_lag=lag)
