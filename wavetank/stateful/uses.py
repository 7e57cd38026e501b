"""Records which parts of a cluster a test's code uses, so that the search can vary those.

A search begins as if the code used none. When a run has used a part that the set-up did not allow
for, the search starts again with a wider set-up (``core/restarts.py``).
Recording a use raises nothing.
"""

from __future__ import annotations

from enum import Flag, auto
from typing import Any

from attrs import define

from wavetank.model.api.kind_names import kind_name
from wavetank.model.api.queries import ClusterQueries
from wavetank.model.cluster.config import KubeConfig, given_objects
from wavetank.model.controllers.database_operator import DATABASE_OPERATOR
from wavetank.model.identity_cache import memoize_recent_calls
from wavetank.search.reduction.reads import WatchedState


class Use(Flag):
    """What a test's code needs of the set-up."""

    HOSTS = auto()  # it singles out a host
    LEASES = auto()  # it depends on who holds the Leases
    PODS = auto()  # it depends on pods
    BOOTS = auto()  # it boots a host
    ETCD_CLIENT = auto()  # it asks for a client of etcd
    ADDRESS = auto()  # it reads an address for client libraries

    CLAIM = auto()  # it has a claim or an invariant; the others say of which kind
    DEADLINE = auto()  # with ``within``
    PATTERN = auto()  # about each object that matches a pattern, so it may read any
    REQUESTS = auto()  # ``requests_succeed``
    CONTROL_PLANE = auto()  # such as ``writes_succeed``
    RECONCILING = auto()  # ``controllers_reconcile``


NO_USE = Use(0)
ANY_READ = Use.HOSTS | Use.LEASES | Use.PODS

_KINDS_WITHOUT_PODS = ("ConfigMap", "Secret")
"""No controller of Kubernetes writes these because of a pod."""

_USES_OF_STATE = {
    **dict.fromkeys((*vars(ClusterQueries), "pods", "nodes", "machines"), Use.PODS),
    **dict.fromkeys(("host", "hosts", "host_of", "has_power", "leader", "leaders"), Use.HOSTS),
    **dict.fromkeys(("controller_leader", "controller_leaders"), Use.HOSTS | Use.LEASES),
    "clock": NO_USE,
}
"""By attribute of the state. Any other attribute may read anything."""


@memoize_recent_calls(8)
def may_link_any_objects(config: KubeConfig) -> bool:
    """Return whether owners, the example operator or a request may tie any object to a pod."""
    has_owners = any(each.metadata.owner_references for each in given_objects(config))
    has_operator = DATABASE_OPERATOR.name in (*config.controllers, *config.extra_controllers)
    return has_owners or has_operator or bool(config.patches or config.requests)


@define
class Uses:
    """The uses of one test.

    - ``allowed``: those that its set-up allows for.
    - ``seen``: those that any of its runs has had.
    - ``relevant``: those that would change its set-up.
    - ``of_start``: those that would change even the luckiest run, such as its first leader.
    - ``unvaried``: those for which ``vary`` permits only the luckiest run.
    - ``is_chosen``: the set-up may not add to ``allowed``.
    - ``is_watching``: the code's reads of the state are recorded.
    """

    allowed: Use = NO_USE
    seen: Use = NO_USE
    relevant: Use = NO_USE
    of_start: Use = NO_USE
    unvaried: Use = NO_USE
    is_chosen: bool = False
    is_watching: bool = True
    _links_objects: bool = True
    _view: _NotedState | None = None

    def allows(self, use: Use) -> bool:
        """Return whether to allow for a use, which the caller has found to be relevant."""
        self.relevant |= use
        return use in self.allowed

    def note(self, use: Use) -> None:
        """Record what a run uses."""
        self.seen |= use

    def note_kind(self, kind: str) -> None:
        """Record that a run reads or writes objects of this kind."""
        if self._links_objects or kind not in _KINDS_WITHOUT_PODS:
            self.note(Use.PODS)

    def note_cluster(self, config: KubeConfig) -> None:
        """Record the cluster of the set-up, which decides what can depend on pods."""
        self._links_objects = may_link_any_objects(config)

    def require(self, use: Use) -> None:
        """Record a use that makes every run wrong whose set-up has not allowed for it."""
        self.note(use)
        self.relevant |= use
        self.of_start |= use
        self.unvaried |= use

    def expect(self, use: Use) -> None:
        """Record a use that the set-up knows of before any run."""
        self.note(use)
        if not self.is_chosen:
            self.allowed |= use

    def note_possible(self, use: Use) -> None:
        """Record that a run may have a use. One that is not varied would change the start."""
        self.relevant |= use
        self.of_start |= self.unvaried & use

    def note_unforeseen(self, use: Use) -> None:
        """Record a use that any code can have, even if the set-up has found it irrelevant."""
        if use not in self.seen:
            self.relevant |= use
            self.note(use)

    def note_effect_on_start(self, use: Use) -> None:
        """Record that a use would change even the luckiest run."""
        self.of_start |= use

    def keep_unvaried(self, use: Use) -> None:
        """Record that the option ``vary`` permits only the luckiest run for a use."""
        self.unvaried |= use

    def choose(self, allowed: Use) -> bool:
        """Allow for exactly these uses. Return whether that calls for another set-up."""
        has_changed = bool((allowed ^ self.allowed) & self.relevant)
        self.allowed = allowed
        self.is_chosen = True
        return has_changed

    def alternatives(self) -> list[Use]:
        """Return the allowed uses with each combination of the other relevant ones, or none."""
        others = self.relevant & ~self.allowed
        return [self.allowed | each for each in map(Use, range(others.value + 1)) if each in others]

    @property
    def new(self) -> Use:
        """The uses that call for a wider set-up."""
        return self.seen & self.relevant & ~self.allowed

    @property
    def has_wrong_start(self) -> bool:
        """Whether the runs contradict ``vary``, as a quick boot does with ``vary = ()``."""
        return bool(self.new & self.of_start & self.unvaried)

    def view(self, state: Any) -> Any:
        """Return the state as the user's code gets it."""
        if not self.is_watching or self.relevant & ANY_READ in self.allowed | self.seen:
            return state
        if self._view is None or self._view._state is not state:
            self._view = _NotedState(state, self)
        return self._view

    # As an ``AccessListener``.

    def note_query(self, query: str, args: tuple[Any, ...], options: Any) -> None:
        kind = kind_name(args[0] if args else options["kind"])
        self.note_kind(kind)
        if kind == "Lease":
            self.note(ANY_READ)

    def note_nodes(self) -> None:
        self.note(Use.PODS)

    def note_everything(self, reason: str) -> None:
        self.note(ANY_READ)


class _NotedState(WatchedState):
    """Stands in for a ``FullState`` or a ``ControlPlane``."""

    __slots__ = ()
    _watcher: Uses

    def __getattr__(self, name: str) -> Any:
        value = getattr(self._state, name)
        if name == "plane":
            return _NotedState(value, self._watcher)
        if name in ("get", "object", "objects", "stored_object", "stored_objects"):
            return self._watched(name, value)
        self._watcher.note(_USES_OF_STATE.get(name, ANY_READ))
        return value
