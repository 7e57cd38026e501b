"""What an edit has left unchanged, although the objects that an operator must update follow it.

- Pods that can never get the new configuration are a violation.
- A status, a mock's state, a scheduled time or pods that await a restart may be meant to stay, so
  the hunt is undecided.
- What Kubernetes does not let anyone change, and files that a pod may reload, are assumptions.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from functools import cached_property
from itertools import starmap
from typing import Any, NamedTuple, cast

from attrs import define

from wavetank.invariants.own.exemptions import RETAINED_KINDS
from wavetank.invariants.served.final_state import MOCK_STATE_ENTRY, StateEntries, object_name
from wavetank.invariants.served.fresh_start import kind_of_entry
from wavetank.invariants.served.pod_configuration import (
    OutdatedValue,
    StartData,
    configuration_at_pod_start,
    outdated_values,
)
from wavetank.invariants.served.state_comparison import (
    ANY_VALUE,
    OPTIONAL_VALUE,
    OTHER_KEYS_ALLOWED,
    count_differences,
    entry_distance,
    pair_by_distance,
)
from wavetank.model.api.json_text import to_canonical_json
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap
from wavetank.programs.operators.cluster import OperatorCluster
from wavetank.programs.operators.request_text import format_names
from wavetank.programs.operators.scheduled_times import unchanged_times
from wavetank.programs.operators.unapplied_edits import UnappliedEdit

_RELOADER = "reloader.stakater.com"


class _StaleValue(NamedTuple):
    """A place in an entry that has the value ``found`` with or without the edit."""

    name: str
    path: str
    found: Any
    wanted: Any


def _as_map(value: Any) -> dict[str, Any] | None:
    """Return a map, or the maps of a list by their type, their name or their position."""
    if isinstance(value, list) and value and all(isinstance(each, dict) for each in value):
        keys = [str(each.get("type") or each.get("name") or "") for each in value]
        is_keyed = all(keys) and len({*keys}) == len(keys) and ANY_VALUE not in keys
        return {f"[{keys[n] if is_keyed else n}]": each for n, each in enumerate(value)}
    return {f".{key}": each for key, each in value.items()} if isinstance(value, dict) else None


def _stale_values(
    name: str, wanted: Any, earlier: Any, found: Any, path: str = ""
) -> Iterator[_StaleValue]:
    if not count_differences(wanted, found):
        return
    new, old, now = map(_as_map, (wanted, earlier, found))
    if new is not None and now is not None:
        for key in new if f".{OTHER_KEYS_ALLOWED}" in new else {**new, **now}:
            yield from _stale_values(
                name, new.get(key), (old or {}).get(key), now.get(key), path + key
            )
    elif not count_differences(earlier, found):
        yield _StaleValue(name, path.lstrip("."), found, wanted)


def _owners(plane: ControlPlane, obj: Any) -> Iterator[Any]:
    """Yield the owners of an object, and their owners."""
    by_uid = {kv.value.metadata.uid: kv.value for kv in plane.store.keys.values()}
    for each in (pending := [obj]):
        owners = [by_uid.pop(o.uid) for o in each.metadata.owner_references if o.uid in by_uid]
        pending += owners
        yield from owners


def _has_reloader(plane: ControlPlane, value: OutdatedValue) -> bool:
    """Return whether annotations ask Stakater's Reloader to restart a pod when a value changes."""
    kind, _, key = value.source.partition(" ")
    source, typed = plane.stored_object(kind, key), f"{kind.lower()}.{_RELOADER}"
    is_match = (
        source is not None and source.metadata.annotations.get(f"{_RELOADER}/match") == "true"
    )
    switches = (f"{_RELOADER}/auto", f"{typed}/auto", *[f"{_RELOADER}/search"] * is_match)
    for each in (value.pod, *_owners(plane, value.pod)):
        annotations = each.metadata.annotations
        named = [name.strip() for name in annotations.get(f"{typed}/reload", "").split(",")]
        if key.partition("/")[2] in named or "true" in map(annotations.get, switches):
            return True
    return False


def _sibling_count(plane: ControlPlane, pod: Any) -> int:
    def owners(each: Any) -> list[tuple[str, str]]:
        return [(owner.kind, owner.name) for owner in each.metadata.owner_references]

    return sum(owners(each) == owners(pod) for each in plane.stored_objects("Pod"))


def _awaiting_restart(cluster: OperatorCluster) -> set[str]:
    """Return the workloads with pods of an old template that Kubernetes will not replace."""
    found = set()
    for each in cluster.children:
        if each.kind == "Deployment":
            is_behind = each.spec.paused and each.status.updated_replicas < each.status.replicas
        elif each.kind == "StatefulSet":
            strategy = each.spec.update_strategy
            is_manual = strategy.type == "OnDelete" or (
                strategy.rolling_update is not None and strategy.rolling_update.partition > 0
            )
            is_behind = is_manual and each.status.updated_replicas < each.status.replicas
        else:
            is_behind = (
                each.kind == "DaemonSet"
                and each.spec.update_strategy.type == "OnDelete"
                and each.status.updated_number_scheduled < each.status.current_number_scheduled
            )
        found |= {object_name(each)} if is_behind else set()
    return found


@define(slots=False)
class PartialEdit:
    """A fault-free run whose last edit the objects reflect as far as they must.

    - ``before``, ``fresh``: the fresh starts without and with it. ``repeat`` runs ``before`` again.
    - ``expected``: the final state of ``fresh``, without what differs between such runs.
    """

    cluster: OperatorCluster
    before: OperatorCluster
    fresh: OperatorCluster
    expected: StateEntries
    repeat: Callable[[], OperatorCluster]

    @cached_property
    def _earlier(self) -> dict[str, Any]:
        return dict(self.before.final_state(is_detailed=True))

    @cached_property
    def _pairing(self) -> tuple[list[tuple[Any, Any]], list[Any], list[Any]]:
        found = self.cluster.final_state({name for name, _ in self.expected}, is_detailed=True)
        required = [each for each in self.expected if each[1] != OPTIONAL_VALUE]
        return pair_by_distance(required, found, entry_distance)

    @cached_property
    def _stale(self) -> list[_StaleValue]:
        return [
            each
            for (_, wanted), (name, content) in self._pairing[0]
            if name in self._earlier
            for each in _stale_values(name, wanted, self._earlier[name], content)
        ]

    @cached_property
    def _outdated(self) -> list[OutdatedValue]:
        """The values that the edit changes, and with which running pods have not started."""
        ghosts, expected = self.cluster.session.run.readings.ghosts, dict(self.expected)
        started = cast(StartData, ghosts.get(configuration_at_pod_start.name, FrozenMap()))

        def value_in(content: Any, key: str) -> Any:
            if not isinstance(content, dict):
                return content
            parts = (content.get(each) for each in ("data", "binaryData"))
            return next(
                filter(None, (e.get(key) if isinstance(e, dict) else e for e in parts)), None
            )

        return [
            each
            for each in outdated_values(self.cluster.session.plane, started)
            if count_differences(
                value_in(expected.get(each.source), each.key),
                value_in(self._earlier.get(each.source), each.key),
            )
        ]

    @cached_property
    def _unrestarted(self) -> list[OutdatedValue]:
        plane = self.cluster.session.plane
        return [each for each in self._outdated if each.usage and not _has_reloader(plane, each)]

    @property
    def missed_values(self) -> list[list[str]]:
        """The object and the key of each value that the edit changes, and that pods never get.

        After a change of scale, a value may be meant only for new pods, as a list of peers is. An
        operator that has called a mock may have reconfigured the application.
        """
        mocks = dict(self.cluster.mocks.entries()).get(MOCK_STATE_ENTRY)
        if mocks != self._earlier.get(MOCK_STATE_ENTRY):
            return []
        planes = (self.cluster.session.plane, self.before.session.plane)
        missed = {
            (each.source, each.key)
            for each in self._unrestarted
            if len({_sibling_count(plane, each.pod) for plane in planes} - {0}) == 1
        }
        return [list(each) for each in sorted(missed)]

    @cached_property
    def doubt(self) -> UnappliedEdit | None:
        """The first part of the edit that is not applied, but perhaps on purpose."""
        return next(starmap(UnappliedEdit, self._doubts()), None)

    def _doubts(self) -> Iterator[tuple[str, str]]:
        for value in self._unrestarted:
            yield "restart", value.description
        for name in sorted(_awaiting_restart(self.cluster) - _awaiting_restart(self.fresh)):
            yield "restart", f"the pods of {name} keep their template until someone deletes them"
        for name, _ in self._pairing[1]:
            if self._creates_none(kind_of_entry(name)):
                yield f"missing-{kind_of_entry(name)}", f"only a fresh start has {name}"
        for each in self._stale:
            if each.name == MOCK_STATE_ENTRY:
                yield "mock", self._describe(each)
            elif each.path.startswith("status") and not self._is_creation_result(each):
                yield "status", self._describe(each)
        runs = (self.before, self.fresh, self.repeat)
        for name, path in unchanged_times(self.cluster, *runs):
            yield "time", f"{name} keeps the time in {path}, which differs in a fresh start"

    def _creates_none(self, kind: str) -> bool:
        """Return whether the edit adds objects of a kind only in a fresh start."""
        runs = (self.cluster, self.before, self.fresh)
        edited, before, fresh = (Counter(o.kind for o in each.created)[kind] for each in runs)
        return kind in RETAINED_KINDS and edited <= before < fresh

    def _is_creation_result(self, value: _StaleValue) -> bool:
        """Return whether kopf has stored the value as the result of a creation handler."""
        results = (f"status.{each}" for each in self.cluster.creation_handlers)
        return f"{value.path}.".startswith(tuple(e + end for e in results for end in "./["))

    def _describe(self, value: _StaleValue) -> str:
        def show(content: Any) -> str:
            if content in (None, ANY_VALUE):
                return "set" if content else "unset"
            return self.cluster.failures.quote(to_canonical_json(content))

        return (
            f"{value.name} keeps {value.path}: it is {show(value.found)}, but "
            f"{show(value.wanted)} in a fresh start"
        )

    def assumptions(self) -> Iterator[str]:
        """Yield what a pass assumes about the parts that do not follow the edit."""
        reloaded = {each.source for each in self._outdated if not each.usage}
        if names := format_names(sorted(reloaded)):
            yield f"pods reload {names} without a restart"
        if names := format_names(sorted({each.source for each in self._outdated} - reloaded)):
            yield f"Reloader restarts the pods that use {names}"
        contents = dict(self.expected)
        kept = {
            each.name for each in self._stale if _is_immutable(each.name, contents.get(each.name))
        }
        kept |= {
            name
            for name, _ in self._pairing[2]
            if name in self._earlier and self._is_superseded(name)
        }
        if names := format_names(sorted(kept)):
            yield f"the immutable parts of {names} may stay as they were created"

    def _is_superseded(self, name: str) -> bool:
        """Return whether a fresh start has another object in place of this one."""
        return kind_of_entry(name) in (kind_of_entry(each) for each, _ in self._pairing[1])


def _is_immutable(name: str, content: Any) -> bool:
    is_marked = isinstance(content, dict) and bool(content.get("immutable"))
    return is_marked or kind_of_entry(name) in (*RETAINED_KINDS, "StatefulSet")
