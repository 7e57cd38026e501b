"""A fair schedule for a large world: only those work who have been told of a change.

Rules of this file: the world moves by the small steps of its layer alone, so that what was done
replays. Nothing lags: every write reaches its watchers before the next is made.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
from copy import copy
from typing import Any

from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.apiserver.watch_cache import streams_of
from wavetank.model.cluster.cluster import KUBECTL, ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.servers import ServerReceives
from wavetank.model.cluster.taken_over import SERVER
from wavetank.model.cluster.users import AddNode, Apply
from wavetank.model.cluster.work import Receive, Reconcile, Send
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.kubelet import HEARTBEAT, kubelet_of
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action, Observation
from wavetank.worlds import OPERATIONS_WORLD, layer_named

KEPT = 3_000
"""Steps up to which a run keeps them, for a trace."""

FOLLOW = ServerReceives(SERVER)


class Driver:
    """``plane``: the world now, after ``count`` steps. ``see``: is told all that is observed.

    ``actions``: the steps while they are few, and ``config``: from which they replay.
    """

    def __init__(self, config: KubeConfig, see: Callable[[Observation], None]) -> None:
        self.layer, self.see = layer_named(OPERATIONS_WORLD), see
        self.config = evolve(config, wishes=KEPT)
        # Only who draws actions needs a bound on wishes, and the names of all pods that ever were.
        self.plane: ControlPlane = evolve(self.layer.start(self.config), wishes=10**9, pods=())
        self.actions: list[Action] = []
        self.count = 0

    def fork(self, see: Callable[[Observation], None]) -> Driver:
        """One that goes on from here by itself."""
        other = copy(self)
        other.actions, other.see = list(self.actions), see
        other.plane = evolve(self.plane, pods=())  # each new pod would search them
        return other

    def take(self, action: Action) -> None:
        """One step, and the way of what it has written. Raises ``NotEnabled``."""
        for seen in self._step(action):
            if isinstance(seen, ApiEvent):
                self._deliver(seen.obj)
            self.see(seen)

    def try_step(self, action: Action) -> bool:
        """Take the step if it is possible; say whether it was."""
        if is_possible := self.layer.why_not(self.plane, action) is None:
            self.take(action)
        return is_possible

    def _step(self, action: Action) -> tuple[Observation, ...]:
        moved = self.layer.step(self.plane, action)
        self.plane, self.count = moved.world, self.count + 1
        if self.count <= KEPT:
            self.actions.append(action)
        return moved.observed

    def _deliver(self, obj: Any) -> None:
        self._step(FOLLOW)
        for stream in streams_of(obj):
            for name, informer in self.plane.informers.get(stream, {}).items():
                if informer.connected:
                    self._step(Receive(f"{name}/{stream}"))

    def queue(self, name: ProcessName) -> tuple[Hashable, ...]:
        """That of a process; empty where this world has none such."""
        process = self.plane.processes.get(name)
        return () if process is None else process.queue

    def work(self, name: ProcessName, keys: Iterable[Hashable] | None = None) -> None:
        """The process works on these keys of its queue, None for all, each once and to its end."""
        for key in self.queue(name) if keys is None else keys:
            self.take(Reconcile(name, str(key)))
            self.send(name)

    def send(self, name: ProcessName) -> None:
        """All that the process asks for is answered."""
        while self.plane.processes[name].running:
            self.take(Send(name))

    def add(self, node: Node) -> None:
        """A machine is switched on, and registers."""
        self._offer("spare_nodes", node)
        self.take(AddNode(node.metadata.name))
        self.work(kubelet_of(node.metadata.name), [HEARTBEAT])

    def apply(self, obj: Any) -> None:
        """A user creates the object."""
        self._offer("edits", obj)
        self.try_step(Apply(f"{obj.kind} {key_of(obj)}"))
        self.send(KUBECTL)

    def _offer(self, field: str, obj: Any) -> None:
        """What users bring is part of the configuration: of a trace's, from the start."""
        self.plane = evolve(self.plane, config=evolve(self.config, **{field: (obj,)}))
        if self.count <= KEPT:
            self.config = evolve(self.config, **{field: (*getattr(self.config, field), obj)})
