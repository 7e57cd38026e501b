"""The tree of keys of etcd's v2 API (server/etcdserver/api/v2store/store.go, apply_v2.go).

This decides what a request does. ``etcd_v2_storage.py`` keeps the tree in the model's store.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterator, Mapping

from attrs import evolve, frozen

from wavetank.stateful.libraries.etcd_v2_forms import KeysError, KeysRequest, Problem

ROOT = "/"

REMOVALS = ("delete", "compareAndDelete", "expire")


@frozen
class Node:
    """A key with its ``value``, or a directory if that is None.

    - ``created``, ``modified``: its indexes. 0 stands for the index of the write that stores it.
    - ``expires``: the simulated second at which its TTL ends, which its ``lease`` enforces.
    """

    key: str
    value: str | None
    created: int = 0
    modified: int = 0
    expires: float | None = None
    lease: int = 0

    @property
    def is_directory(self) -> bool:
        """Whether the node can have children."""
        return self.value is None


@frozen
class Event:
    """An ``action`` such as ``set``, the ``node`` that results, and the ``previous`` one.

    A refresh only renews a TTL, and no watch reports it.
    """

    action: str
    node: Node
    previous: Node | None = None
    is_refresh: bool = False

    def at(self, index: int) -> Event:
        """Return this event with the index that its write has got."""
        node = evolve(self.node, created=self.node.created or index, modified=index)
        return evolve(self, node=node)

    def concerns(self, request: KeysRequest, watch_began: int) -> bool:
        """Return whether a watch gets this event. Only the history shows hidden keys."""
        key = self.node.key
        if self.is_refresh or key == request.key:
            return not self.is_refresh
        if self.action in REMOVALS and key in ancestors(request.key):
            return True
        is_hidden = "/_" in key.removeprefix(request.key.rstrip("/"))
        is_shown = not is_hidden or self.node.modified <= watch_began
        return request.is_recursive and request.key in ancestors(key) and is_shown


def removal(action: str, node: Node) -> Event:
    """Return the event in which a node is deleted, or expires."""
    return Event(action, evolve(node, modified=0, expires=None, lease=0), node)


def ancestors(key: str) -> list[str]:
    """Return the directories above a key, from the root on."""
    if key == ROOT:
        return []
    parent = posixpath.dirname(key)
    return [*ancestors(parent), parent]


@frozen
class Tree:
    """The ``nodes`` by key, without the root, at an ``index``."""

    nodes: Mapping[str, Node]
    index: int

    def get(self, key: str) -> Node:
        """Return a node, or raise ``KeysError``."""
        if (node := self._find(key)) is not None:
            return node
        missing = (each for each in (*ancestors(key), key) if self._find(each) is None)
        raise self._error(Problem.KEY_NOT_FOUND, next(missing))

    def _find(self, key: str) -> Node | None:
        for each in ancestors(key):
            if each in self.nodes and not self.nodes[each].is_directory:
                raise self._error(Problem.NOT_A_DIRECTORY, each)
        return Node(ROOT, None) if key == ROOT else self.nodes.get(key)

    def children(self, key: str) -> list[Node]:
        """Return what is in a directory, in the order of the keys."""
        return [self.nodes[each] for each in sorted(self.nodes) if posixpath.dirname(each) == key]

    def missing_directories(self, key: str) -> Iterator[Node]:
        """Yield the directories that a write of a key creates."""
        return (Node(each, None) for each in ancestors(key) if self._find(each) is None)

    def _error(self, problem: Problem, cause: str) -> KeysError:
        return KeysError(problem, cause, self.index)

    def decide(self, request: KeysRequest, now: float) -> Event:
        """Return the event of a write at this second, or raise ``KeysError``."""
        key = request.key
        if request.method == "POST":
            key = posixpath.join(key, f"{self.index + 1:020}")
        if key == ROOT:
            raise self._error(Problem.ROOT_IS_READ_ONLY, ROOT)
        if request.method == "DELETE":
            return self._delete(request)
        expires = None if request.ttl is None else now + request.ttl
        node = Node(key, None if request.is_directory else request.value, expires=expires)
        if request.method == "POST" or request.prev_exist is False:
            if self._find(key) is not None:
                raise self._error(Problem.KEY_EXISTS, key)
            return Event("create", node)
        if request.prev_exist or request.has_compare:
            return self._update(request, expires)
        previous = self.get(key) if request.is_refresh else self._find(key)
        if previous is not None and previous.is_directory:
            raise self._error(Problem.NOT_A_FILE, key)
        if previous is not None and request.is_refresh:
            node = evolve(node, value=previous.value)
        return Event("set", node, previous, request.is_refresh)

    def _update(self, request: KeysRequest, expires: float | None) -> Event:
        previous = self._matching_file(request)
        value = previous.value if request.is_refresh else request.value
        node = Node(request.key, value, previous.created, expires=expires)
        action = "compareAndSwap" if request.has_compare else "update"
        return Event(action, node, previous, request.is_refresh)

    def _delete(self, request: KeysRequest) -> Event:
        if request.has_compare:
            return removal("compareAndDelete", self._matching_file(request))
        node = self.get(request.key)
        if node.is_directory and not request.is_recursive:
            if not request.is_directory:
                raise self._error(Problem.NOT_A_FILE, node.key)
            if self.children(node.key):
                raise self._error(Problem.DIRECTORY_NOT_EMPTY, node.key)
        return removal("delete", node)

    def _matching_file(self, request: KeysRequest) -> Node:
        node = self.get(request.key)
        if node.is_directory:
            raise self._error(Problem.NOT_A_FILE, node.key)
        compares = ((request.prev_value, node.value), (request.prev_index, node.modified))
        failed = [f"[{given} != {found}]" for given, found in compares if given and given != found]
        if failed:
            raise self._error(Problem.COMPARE_FAILED, " ".join(failed))
        return node
