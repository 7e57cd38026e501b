"""The recorder's probes, as a plain test makes them, once a simulated second.

A test cannot delete a pod in etcd itself. So ``reconcile`` and ``schedule`` succeed in a second in
which the Lease has a holder whose API server stores a write, and shows it to a watcher, unless the
holder's watches are in back-off. As in a real run, ``schedule`` also needs ``reconcile``, which
creates its pod.
"""

from __future__ import annotations

from tools.real_control_plane.journal import OK, Journal, Sample
from tools.real_control_plane.scenario import Scenario
from tools.real_control_plane.simulated_nodes import SimulatedNodes
from wavetank.model.cluster.watch_back_off import seconds_until_relist
from wavetank.stateful import ApiCall, ApiClient, FullMachine

CONTROLLERS = {"manager": "replicaset-controller", "scheduler": "scheduler"}
_WORK = {"manager": "reconcile", "scheduler": "schedule"}
_SPARSE_AFTER_SECONDS = 15
_SPARSE_PERIOD_SECONDS = 10


class SimulatedProbes:
    def __init__(self, cluster: FullMachine, scenario: Scenario) -> None:
        hosts = scenario.numbers
        self.journal = Journal()
        self.nodes = SimulatedNodes(cluster, scenario.node_numbers, self.note)
        self.clients = {host: cluster.api_client(f"cp{host}") for host in hosts}
        self._cluster = cluster
        self._zero = cluster.state.clock
        self._calls: list[tuple[Sample, ApiCall]] = []
        self._last_calls: dict[str, ApiCall] = {}
        self._last_working: dict[str, int] = {}
        self._holders = {component: self.holder(component) for component in CONTROLLERS}
        self._rotation = set(hosts)
        for probe in (*_WORK.values(), *(f"watch@{host}" for host in hosts)):
            self._succeed(probe)

    @property
    def now(self) -> int:
        return self._cluster.state.clock - self._zero

    def note(self, text: str) -> None:
        self.journal.events.append((self.now, text))

    def holder(self, component: str) -> int | None:
        state = self._cluster.state
        process = state.controller_leader(CONTROLLERS[component])
        return int(state.host_of(process).removeprefix("cp")) if process else None

    def run_to(self, second: float) -> None:
        while self.now < round(second):
            self.nodes.send_requests()
            self._probe()
            self._note_rotation()
            self.nodes.observe()
            self._cluster.run_for(1)

    def is_steady(self) -> bool:
        """Return whether every request is answered, and everything has worked for three seconds."""
        recent = [each for each in self.samples() if each.sent >= self.now - 3]
        expected = 3 * (len(_WORK) + 3 * len(self.clients))
        return (
            sum(each.outcome == OK for each in recent) == expected
            and all(each.outcome for each in self.journal.samples)
            and self._rotation == set(self.clients)
            and self.nodes.are_ready()
        )

    def samples(self) -> list[Sample]:
        pending, self._calls = self._calls, []
        for sample, call in pending:
            if (seconds := call.seconds) is None:
                self._calls.append((sample, call))
                continue
            sample.done = sample.sent + seconds
            sample.outcome = OK if call else f"{call.code} {call.message}"
        return self.journal.samples

    def _is_due(self, probe: str, client: ApiClient) -> bool:
        """Failing requests are slow to simulate, so a broken API server gets fewer of them."""
        if client.is_ready() or self._last_calls.get(probe):
            self._last_working[probe] = self.now
        if self.now - self._last_working.get(probe, 0) <= _SPARSE_AFTER_SECONDS:
            return True
        return self.now % _SPARSE_PERIOD_SECONDS == 0

    def _probe(self) -> None:
        watched_before = self._watched()
        writes = {host: f"w{self.now}-{host}" for host in self.clients}
        for host, client in self.clients.items():
            if self._is_due(probe := f"write@{host}", client):
                self._add(probe, client.create(writes[host], wait=False), writes[host])
            if self._is_due(probe := f"cached-list@{host}", client):
                self._add(probe, client.list(cached=True, wait=False))
        self._cluster.run_for(0)
        watched = self._watched()
        for host in self.clients:
            if watched[host] != watched_before[host]:
                self._succeed(f"watch@{host}")
        is_working = True
        for component, before in self._holders.items():
            holder = self._holders[component] = self.holder(component)
            if before and holder != before:
                self.note(f"{component}{before} exits")
            sees_write = holder and writes[holder] in watched[holder]
            if not sees_write or self._is_in_watch_back_off(component):
                is_working = False
            if is_working:
                self._succeed(_WORK[component])

    def _is_in_watch_back_off(self, component: str) -> bool:
        state = self._cluster.state
        leader = state.controller_leader(CONTROLLERS[component])
        return bool(seconds_until_relist(state.plane, leader))

    def _watched(self) -> dict[int, set[str]]:
        return {host: set(client.watched()) for host, client in self.clients.items()}

    def _note_rotation(self) -> None:
        for host, client in self.clients.items():
            if client.is_in_rotation() != (host in self._rotation):
                self._rotation ^= {host}
                verb = "takes back" if host in self._rotation else "drops"
                self.note(f"the balancer {verb} api{host}")

    def _add(self, probe: str, call: ApiCall, written: str | None = None) -> None:
        sample = Sample(probe, sent=self.now, written=written)
        self.journal.samples.append(sample)
        self._calls.append((sample, call))
        self._last_calls[probe] = call

    def _succeed(self, probe: str) -> None:
        self.journal.samples.append(Sample(probe, self.now, self.now, OK))
