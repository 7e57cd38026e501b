"""The controllers of a world, by the name of the process that runs each.

Rules of this file: functions live here, values in the world. Of what runs on each node, a kubelet
at least, the name says which node it is.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping

from wavetank.model.client.controller import Controller
from wavetank.model.cluster.cluster import CLIENTS, KUBECTL
from wavetank.model.cluster.kubectl import kubectl
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.kubelet import kubelet
from wavetank.model.sorts import NodeName, ProcessName

REPLICA = "#"
"""Between the name of a controller and the number of its second and further processes."""

KUBELET = "kubelet-"
"""What the name of a kubelet begins with; the rest is its node."""


OnNodes = Mapping[str, Callable[[NodeName], Controller]]
"""What runs on each node, by what the names of these processes begin with."""

NOTHING_ELSE: OnNodes = {}


class Cast:
    """Finds the controller of a process. Those of nodes are made when first asked for.

    Those ``on_request`` run only in worlds that name them. ``brought``: kinds of objects that may
    come into a world which has none at first, None for any. ``on_nodes``: what runs on each node
    beside its kubelet.
    """

    def __init__(
        self,
        controllers: Iterable[Controller],
        on_request: Iterable[Controller] = (),
        brought: frozenset[str] | None = frozenset(),
        on_nodes: OnNodes = NOTHING_ELSE,
    ) -> None:
        self._on_nodes = {KUBELET: kubelet, **on_nodes}
        self.on_request, self.brought = tuple(on_request), brought
        self.controllers = (*controllers, *self.on_request)
        self._by_name = {each.name: each for each in (*self.controllers, kubectl())}
        if len(self._by_name) != len(self.controllers) + 1:
            raise ValueError(f"two controllers have one name: {sorted(self._by_name)}")

    def __getitem__(self, name: ProcessName) -> Controller:
        """The controller that runs as the process ``name``."""
        found = self._by_name.get(name)
        if found is None and REPLICA in name:
            of_component = self._by_name[component_of(name)]
            found = self._by_name[name] = evolve(of_component, name=name)
        if found is None:
            begins = next((each for each in self._on_nodes if name.startswith(each)), None)
            if begins is None:
                raise KeyError(f"no process {name!r}; there are: {', '.join(self._by_name)}")
            found = self._by_name[name] = self._on_nodes[begins](name.removeprefix(begins))
        return found

    def of_node(self, node: NodeName) -> tuple[ProcessName, ...]:
        """The processes that run on a node, its kubelet first."""
        return tuple(ProcessName(begins + node) for begins in self._on_nodes)

    def playing(
        self,
        names: tuple[str, ...],
        replicas: int = 1,
        kinds: Iterable[str] = (),
        also: tuple[str, ...] = (),
    ) -> tuple[ProcessName, ...]:
        """The processes of a world: the controllers named, those that run ``also``, then kubectl.

        When none is named, all that have something to do where there are objects of these
        ``kinds``; of those on request, those that are for one of them. ``replicas``: processes of
        each controller; the first has the controller's own name. Raises ``KeyError`` with the name
        that there is no controller of.
        """
        known = [each.name for each in self.controllers]
        for name in names:
            if name not in known:
                raise KeyError(f"no controller {name!r}; there are: {', '.join(known)}")
        stock = self.controllers[: len(known) - len(self.on_request)]
        if not names:
            there = {*kinds}
            brought = (c for c in self.on_request if not there.isdisjoint(c.for_kinds))
            needed = (c for c in stock if not c.for_kinds or self.may_meet(c.for_kinds, kinds))
            names = tuple(each.name for each in (*needed, *brought))
        running = [name for name in known if name in names or name in also]
        others = range(2, replicas + 1)
        more = [ProcessName(f"{name}{REPLICA}{nth}") for name in running for nth in others]
        return (*running, *more, KUBECTL)

    def may_meet(self, looked_for: Iterable[str], kinds: Iterable[str]) -> bool:
        """Whether there can be an object of one of the kinds that are looked for.

        ``kinds``: those that the world has objects of, or its users may bring.
        """
        return self.brought is None or not {*kinds, *self.brought}.isdisjoint(looked_for)


def brought_by(extra: Iterable[Controller]) -> frozenset[str] | None:
    """The kinds of objects that a user's own controllers may make; clients make any: None."""
    extra = tuple(extra)
    if any(each.name == CLIENTS for each in extra):
        return None
    return frozenset(kind for each in extra for kind in each.kinds)


def component_of(process: ProcessName) -> ProcessName:
    """The controller that a process runs, by the name of its first process."""
    return ProcessName(process.partition(REPLICA)[0])
