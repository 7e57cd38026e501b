"""The steady traffic that shows what works. ``recording.py`` describes each probe."""

from __future__ import annotations

import itertools
import time
from collections.abc import Callable

from tools.real_control_plane.api import ApiClient
from tools.real_control_plane.cluster import Cluster
from tools.real_control_plane.etcd import EtcdError
from tools.real_control_plane.journal import OK
from tools.real_control_plane.layout import Process
from tools.real_control_plane.steps import Component
from tools.real_control_plane.watcher import Watcher
from tools.real_nodes.processes import in_background
from tools.real_nodes.scenario import Json

WRITES = "/api/v1/namespaces/writes/configmaps"
WRITES_IN_ETCD = "configmaps/writes"
READS = "/api/v1/namespaces/default/configmaps"
SPARE_OBJECT = f"{READS}/spare"

_READ_PROBES = {
    "get": f"{READS}/fixed",
    "list": READS,
    "cached-list": f"{READS}?resourceVersion=0",
}
_TIMEOUT_SECONDS = 65
"""Longer than the API server's own timeout, so that its answer is seen."""

_LIFETIME_SECONDS = 1800

_REPLICA_SET: Json = {
    "metadata": {"name": "probe"},
    "spec": {
        "selector": {"matchLabels": {"app": "probe"}},
        "template": {
            "metadata": {"labels": {"app": "probe"}},
            "spec": {
                "containers": [{"name": "probe", "image": "none"}],
                "nodeSelector": {"no-node": "has-this-label"},
            },
        },
    },
}


class Probes:
    def __init__(self, cluster: Cluster) -> None:
        hosts = cluster.layout.hosts
        self.watchers = {
            host: Watcher(cluster.apis[host], WRITES, cluster.journal) for host in hosts
        }
        self._cluster = cluster
        self._journal = cluster.journal
        self._balancer = cluster.balancer
        self._numbers = itertools.count()
        self._last_write = dict.fromkeys(hosts, 0.0)
        self._holders: dict[Component, str] = {}
        self._member = hosts[-1]

    def start(self) -> None:
        create = self._cluster.apis[1].create
        create("/api/v1/namespaces", {"metadata": {"name": "writes"}})
        create(READS, {"metadata": {"name": "fixed"}})
        create(READS, {"metadata": {"name": "spare"}})
        create("/apis/apps/v1/namespaces/default/replicasets", _REPLICA_SET)
        for host in self._cluster.layout.hosts:
            _on_schedule(0.5, self._write, host)
            for name in _READ_PROBES:
                _on_schedule(2, self._read, name, host)
            _in_turn(2, self._check_readiness, host)
            _in_turn(1, self.watchers[host].follow)
        _on_schedule(1, self._delete_pod)
        _on_schedule(1, self._note_lease_holders)
        if self._cluster.layout.nodes:
            _in_turn(1, self._observe_nodes)

    def is_steady(self) -> bool:
        """Whether everything has worked for 3 s, apart from API servers that a step has ended."""
        kubelet = self._cluster.kubelet
        hosts = self._cluster.layout.hosts
        wanted = {host for host in hosts if kubelet.is_wanted(Process("api", host))}
        ignored = tuple(f"@{host}" for host in hosts if host not in wanted)
        recent = self._journal.sent_between(time.time() - 4, time.time() - 1)
        if any(each.outcome != OK for each in recent if not each.probe.endswith(ignored)):
            return False
        if not self._cluster.nodes.are_steady():
            return False
        expected = {"schedule", *(f"watch@{host}" for host in wanted)}
        return expected <= {each.probe for each in recent} and wanted <= self._balancer.rotation

    def healthiest_api(self) -> ApiClient:
        """Return a client of the API server that has most recently stored a write."""
        return self._cluster.apis[max(self._last_write, key=self._last_write.__getitem__)]

    def _write(self, host: int) -> None:
        sample = self._journal.begin(f"write@{host}")
        sample.written = f"w{next(self._numbers)}"
        sample.is_balanced = host in self._balancer.rotation
        obj = {"metadata": {"name": sample.written}}
        answer = self._cluster.apis[host].ask("POST", WRITES, obj, _TIMEOUT_SECONDS)
        self._journal.finish(sample, answer.outcome)
        if answer.is_ok:
            self._last_write[host] = max(self._last_write[host], sample.sent)

    def _read(self, name: str, host: int) -> None:
        sample = self._journal.begin(f"{name}@{host}")
        answer = self._cluster.apis[host].ask("GET", _READ_PROBES[name], timeout=_TIMEOUT_SECONDS)
        self._journal.finish(sample, answer.outcome)

    def _check_readiness(self, host: int) -> None:
        sample = self._journal.begin(f"readyz@{host}")
        answer = self._cluster.apis[host].ask("GET", "/readyz", timeout=5)
        self._journal.finish(sample, answer.outcome)

    def _delete_pod(self) -> None:
        """Delete it in etcd itself, so that no API server stands in the probe's way."""
        member = self._member
        try:
            pods = self._cluster.etcd.delete_all(member, "pods/default", timeout=0.9)
        except EtcdError:
            running = self._cluster.running_members()
            later = [each for each in running if each > member]
            self._member = min(later or running, default=member)
            return
        for pod in pods:
            self._journal.succeed("reconcile")
            if b"Unschedulable" in pod:
                self._journal.succeed("schedule")

    def _observe_nodes(self) -> None:
        self._cluster.nodes.observe(self.healthiest_api())

    def _note_lease_holders(self) -> None:
        for component, holder in self._cluster.lease_holders(self.healthiest_api().host).items():
            if self._holders.get(component) != holder:
                self._holders[component] = holder
                self._journal.note(f"the {component} Lease is held by {holder or 'nobody'}")


def _on_schedule(period: float, function: Callable[..., None], *arguments: object) -> None:
    """Call a function periodically, whether or not its earlier calls have returned."""
    _in_turn(period, in_background, function, *arguments)


def _in_turn(pause: float, function: Callable[..., None], *arguments: object) -> None:
    """Call a function repeatedly, with a pause after each call has returned."""

    def repeat() -> None:
        deadline = time.monotonic() + _LIFETIME_SECONDS
        while time.monotonic() < deadline:
            function(*arguments)
            time.sleep(pause)

    in_background(repeat)
