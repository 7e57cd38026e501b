"""In a warm-up, lets a kube-proxy reuse the turn of the previous one, if both began alike.

The proxy still computes its own node's rules. It takes over the informers and the work queue.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from wavetank.model.client.effects import Reconciled
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.equal_turns import run_reconcile
from wavetank.model.evolve import evolve
from wavetank.model.semantic_types import ProcessName
from wavetank.model.services.proxy import KUBE_PROXY_PREFIX, kube_proxy


class ProxyTurn(NamedTuple):
    """The turn of ``process``, which has reconciled ``keys`` between two states."""

    process: ProcessName
    keys: list[str]
    before: ControlPlane
    after: ControlPlane

    def repeat(self, plane: ControlPlane, name: ProcessName) -> ControlPlane | None:
        """Return the state after another proxy's turn, or None if that turn may be different."""
        process = self.after.processes[self.process]
        if process.running or process.later or process.retries:
            return None
        controller = kube_proxy(self.process.removeprefix(KUBE_PROXY_PREFIX))
        streams = controller.watches
        if _inputs(plane, name, streams) != _inputs(self.before, self.process, streams):
            return None
        node = name.removeprefix(KUBE_PROXY_PREFIX)
        machine = plane.machines[node]
        view = self.after.view(controller)
        for key in self.keys:
            done = run_reconcile(controller, view, key, process.memory, machine)
            if done is None or done.updates or done.result not in (None, Reconciled()):
                return None
            machine = done.machine
        informers = plane.informers
        for stream in streams:
            informer = self.after.informers[stream][self.process]
            informers = informers.set(stream, informers[stream].set(name, informer))
        return evolve(
            plane,
            informers=informers,
            machines=plane.machines.set(node, machine),
            processes=plane.processes.set(name, evolve(process, name=name)),
        )


def _inputs(plane: ControlPlane, name: ProcessName, streams: tuple[str, ...]) -> list[Any]:
    """Return what a proxy's turn depends on, besides its node, once its API server is current."""
    cache = plane.cache_for(name)
    return [
        plane.clock,
        evolve(plane.processes[name], name=""),
        *(plane.informers[stream][name] for stream in streams),
        *(cache and cache.windows.get(stream) for stream in streams),
    ]
