"""The control plane as one value: the store, the API servers, the processes, what each has seen.

Rules of this file: types and questions only. A process (a controller, the scheduler, a kubelet,
kubectl) knows nothing but what its informers have received; each informer has a stream of its own,
in which it may lag behind the API server that its process is connected to, as that may lag behind
etcd. Functions of controllers are not part of the world: the
:class:`wavetank.model.cluster.cast.Cast` has them by process name.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from attrs import frozen

from wavetank.model.api.kinds import store_key, store_prefix
from wavetank.model.apiserver.api_server import ApiServer
from wavetank.model.apiserver.requests import Request
from wavetank.model.apiserver.transaction import Mint
from wavetank.model.apiserver.watch_cache import Change, WatchCache
from wavetank.model.client.controller import Controller
from wavetank.model.client.index import Cache
from wavetank.model.client.process import Process
from wavetank.model.client.view import View
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.etcd.mvcc import Store
from wavetank.model.evolve import evolve
from wavetank.model.faults import Faults
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.machine import Machine
from wavetank.model.sorts import Count, Moment, NodeName, ObjectKey, ProcessName, Revision

if TYPE_CHECKING:
    from wavetank.model.etcd.cluster import EtcdWorld
else:
    EtcdWorld = Any  # Raft is slow to load, and over the atomic store nobody needs it

KUBECTL = ProcessName("kubectl")
"""The process through which users act."""

CLIENTS = ProcessName("clients")
"""The process that stands for all of them."""


@frozen
class Informer:
    """One process's cache of one stream: a cursor into the window of its API server.

    ``objects``: what it has received, by key; ``position``: the resourceVersion up to which it has
    seen all changes of its stream, 0 before it has listed; ``connected``: False when the watch was
    closed: the process has to list again.
    """

    objects: Cache = Cache()
    position: Revision = 0
    connected: bool = True


def process_and_stream(informer: str) -> tuple[ProcessName, str]:
    """Whose informer it is, and of what: ``scheduler/Pod``."""
    process, _, stream = informer.rpartition("/")
    return ProcessName(process), stream


@frozen
class Sent:
    """A transaction that an API server has sent to a replicated etcd.

    ``process``: whose ``request`` it is part of.
    """

    process: ProcessName
    request: Request


@frozen(slots=False)
class ControlPlane:
    """Everything that the ``kube`` layer models.

    ``store``: the API objects, as etcd has them: over the atomic store etcd itself, over a
    replicated one the store of the server that has applied most so far. ``servers``: the API
    servers by name; ``connections``: by process, the API server that it asks and watches.
    ``clock``: seconds on the API servers' clocks. ``informers``: by stream and process;
    ``streams``: ``process/stream`` of every informer, ``names``: all processes, ``nodes``: all
    nodes ever, each with its kubelet; these three in order of creation. ``machines``: what really
    runs, by node. ``pods``: the keys of all pods that there ever were, in order of creation.
    ``cut``: nodes that the API servers cannot reach, ascending. ``wishes``: what users may still
    ask for. ``etcd``: the replicated etcd, None over the atomic store; with it ``applied``: the
    index of the last log entry that is in ``store``, and ``sent``: by call, the transactions that
    no server of etcd has applied yet. ``config``: how the world was set up. ``processes``: by name.
    ``mint``: what uids and names are made of. ``faults``: those that may still strike. ``stalled``:
    API servers that hear nothing of etcd, ascending.
    """

    config: KubeConfig
    store: Store
    servers: FrozenMap[str, ApiServer]
    connections: FrozenMap[ProcessName, str]
    processes: FrozenMap[ProcessName, Process]
    informers: FrozenMap[str, FrozenMap[ProcessName, Informer]]
    streams: tuple[str, ...]
    names: tuple[ProcessName, ...]
    nodes: tuple[NodeName, ...]
    machines: FrozenMap[NodeName, Machine] = FrozenMap()
    pods: tuple[ObjectKey, ...] = ()
    mint: Mint = Mint()
    clock: Moment = 0
    cut: tuple[NodeName, ...] = ()
    wishes: int = 0
    faults: Faults = Faults()
    etcd: EtcdWorld | None = None
    applied: Count = 0
    sent: FrozenMap[str, Sent] = FrozenMap()
    stalled: tuple[str, ...] = ()

    def now(self, process: Process) -> int:
        """What the process's own clock says."""
        return self.clock + process.skew

    def objects(self, kind: str) -> tuple[Any, ...]:
        """All objects of a kind, as the API has them now, by key."""
        return tuple(kv.value for kv in self.store.range(store_prefix(kind)))

    def object(self, kind: str, key: str) -> Any:
        """The object as the API has it now, None when it has none."""
        found = self.store.get(store_key(kind, key))
        return None if found is None else found.value

    def machine(self, node: str) -> Machine:
        """What really runs on a node."""
        return self.machines[node]

    def server_of(self, process: ProcessName) -> ApiServer:
        """The API server that the process is connected to."""
        return self.servers[self.connections[process]]

    def with_api_server(self, server: ApiServer) -> ControlPlane:
        """The plane with an API server changed."""
        return evolve(self, servers=self.servers.set(server.name, server))

    def cache_for(self, process: ProcessName) -> WatchCache | None:
        """The watch cache of the API server that the process is connected to; None while down."""
        return self.servers[self.connections[process]].cache

    def is_behind(self, server: str) -> bool:
        """Whether etcd has changes that the API server, which is up, has not received."""
        cache = self.servers[server].cache
        return cache is not None and cache.revision < self.store.revision

    def is_watching(self, process: ProcessName, stream: str) -> bool:
        """Whether the informer can go on from where it is: its watch is open and not too old."""
        informer = self.informers[stream][process]
        cache = self.cache_for(process)
        return (
            informer.connected
            and cache is not None
            and not cache.is_too_old(stream, informer.position)
        )

    def watched_by(self, controller: Controller) -> tuple[str, ...]:
        """The streams that the controller's process has informers for, in this world."""
        if not controller.may_watch:
            return controller.watches
        informers, name = self.informers, controller.name
        more = [e for e in controller.may_watch if e in informers and name in informers[e]]
        return (*controller.watches, *more)

    def next_change(self, process: ProcessName, stream: str) -> Change | None:
        """What the informer receives next; None when its watch is closed or has nothing for it."""
        informer = self.informers[stream][process]
        cache = self.cache_for(process) if informer.connected else None
        return None if cache is None else cache.next_change(stream, informer.position)

    def has_news(self, controller: Controller) -> bool:
        """Whether the API server has something for one of the controller's informers."""
        name = controller.name
        cache = self.cache_for(name)
        if cache is None:
            return False
        informers = self.informers
        for stream in self.watched_by(controller):
            informer = informers[stream][name]
            if informer.connected and cache.next_change(stream, informer.position) is not None:
                return True
        return False

    def behind(self, process: ProcessName, stream: str) -> int:
        """How many changes the informer has still to receive from its API server."""
        cache = self.cache_for(process)
        if cache is None or not self.is_watching(process, stream):
            return 0
        return cache.behind(stream, self.informers[stream][process].position)

    def synced(self, process: ProcessName, stream: str) -> Revision:
        """Up to which resourceVersion the informer knows its stream.

        One that has nothing to receive is told by a bookmark how far its API server is.
        """
        position = self.informers[stream][process].position
        cache = self.cache_for(process)
        if cache is None or not self.is_watching(process, stream):
            return position
        return position if self.next_change(process, stream) is not None else cache.revision

    def view(self, controller: Controller) -> View:
        """What the informers of a controller's process have received so far."""
        informers, name, kinds = self.informers, controller.name, controller.kinds
        streams = self.watched_by(controller)
        caches = tuple([informers[stream][name].objects for stream in streams])
        now = self.clock + self.processes[name].skew
        return View(kinds + streams[len(kinds) :], caches, now, self.config.flags)
