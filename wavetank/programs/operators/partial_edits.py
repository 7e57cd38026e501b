"""What differs from a fresh start after an edit, although no object has plainly ignored it.

That may be a bug or intended, so it leaves the hunt undecided. What Kubernetes does not let anyone
change is an assumption of a pass instead.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterator
from functools import cached_property
from itertools import chain
from typing import Any, NamedTuple

from attrs import define

from wavetank.invariants.own.exemptions import RETAINED_KINDS
from wavetank.invariants.served.final_state import (
    MOCK_STATE_ENTRY,
    StateEntries,
    is_history_field,
    object_name,
)
from wavetank.invariants.served.fresh_start import kind_of_entry, mutable_part, values_shown
from wavetank.invariants.served.secret_values import SECRET
from wavetank.invariants.served.state_comparison import (
    ANY_VALUE,
    OPTIONAL_VALUE,
    count_differences,
    differences,
    entry_distance,
    pair_by_distance,
)
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.json_text import to_canonical_json
from wavetank.programs.operators.cluster import OperatorCluster
from wavetank.programs.operators.pod_restarts import PodRestarts
from wavetank.programs.operators.random_texts import RandomTexts, decoded
from wavetank.programs.operators.scheduled_times import unchanged_times
from wavetank.programs.operators.secret_values import FORMER_SECRET
from wavetank.programs.operators.spec_edits import without_indexes
from wavetank.programs.operators.status import custom_resources_in
from wavetank.programs.operators.unapplied_edits import UnappliedEdit


class _Gap(NamedTuple):
    """A place in an entry that an edit changes to ``wanted`` only in a fresh start."""

    name: str
    path: str
    wanted: Any
    earlier: Any
    found: Any

    @property
    def is_stale(self) -> bool:
        """Whether it is as without the edit."""
        return not count_differences(self.earlier, self.found)


def _gaps(name: str, wanted: Any, earlier: Any, found: Any) -> Iterator[_Gap]:
    wanted, earlier, found = map(_with_conditions_by_type, (wanted, earlier, found))
    effects = [(without_indexes(path), new, old) for path, new, old in differences(wanted, earlier)]
    for path, new, now in differences(wanted, found):
        change = without_indexes(path), new
        if olds := [old for place, value, old in effects if (place, value) == change]:
            yield _Gap(name, path, new, now if now in olds else olds[0], now)


def _with_conditions_by_type(content: Any) -> Any:
    """Return an entry in which a further condition does not hide the differences of the others."""
    status = content.get("status") if isinstance(content, dict) else None
    conditions = status.get("conditions") if isinstance(status, dict) else None
    if not (isinstance(conditions, list) and all(isinstance(each, dict) for each in conditions)):
        return content
    by_type = {str(each.get("type")): each for each in conditions}
    is_known = len(by_type) == len(conditions) and ANY_VALUE not in by_type
    return (
        {**content, "status": {**content["status"], "conditions": by_type}} if is_known else content
    )


def _history_fields(status: Any) -> Any:
    """Return the parts of a status that final states omit because of their names."""
    fields = status.items() if isinstance(status, dict) else ()
    kept = {key: each if is_history_field(key) else _history_fields(each) for key, each in fields}
    return {key: each for key, each in kept.items() if each != {}}


@define(slots=False)
class PartialEdit:
    """A fault-free run that ends with an edit, which sets the ``requested`` values.

    - ``before``, ``fresh``: the fresh starts without and with it. ``repeat`` runs ``before`` again.
    - ``expected``: the final state of ``fresh``, without what differs between such runs.
    """

    cluster: OperatorCluster
    requested: Collection[Any]
    before: OperatorCluster
    fresh: OperatorCluster
    expected: StateEntries
    repeat: Callable[[], OperatorCluster]

    @cached_property
    def pods(self) -> PodRestarts:
        """What the edit has done to running pods."""
        return PodRestarts(self.cluster, self.before, self.fresh, self.expected, self._texts)

    @cached_property
    def _texts(self) -> RandomTexts:
        return RandomTexts(self._earlier, self.fresh.final_state(is_detailed=True), self.repeat)

    @cached_property
    def doubts(self) -> tuple[UnappliedEdit, ...]:
        """One part of each kind that does not follow the edit, but perhaps on purpose."""
        parts = (self._object_doubts(), self._status_doubts(), self._mock_doubts())
        first: dict[str, UnappliedEdit] = {}
        for kind, description in chain(self.pods.doubts(), *parts):
            first.setdefault(kind, UnappliedEdit(kind, description))
        return tuple(first.values())

    def assumptions(self) -> Iterator[str]:
        """Yield what a pass assumes about the parts that do not follow the edit."""
        yield from self.pods.assumptions()
        _, missing, extra = self._pairing
        replaced = {kind_of_entry(name) for name, _ in missing}
        kept = [e for e, _ in extra if e in self._earlier and kind_of_entry(e) in replaced]
        for gap in self._gaps:
            if self._is_creation_result(gap):
                yield f"{gap.path} only records the result of a creation handler"
            elif (
                gap.is_stale and gap.name != MOCK_STATE_ENTRY and not gap.path.startswith("status")
            ):
                kept.append(gap.name)
        yield from (f"the immutable parts of {name} may stay as they were created" for name in kept)

    @cached_property
    def _earlier(self) -> dict[str, Any]:
        return dict(self.before.final_state(is_detailed=True))

    @cached_property
    def _found(self) -> StateEntries:
        return self.cluster.final_state({name for name, _ in self.expected}, is_detailed=True)

    @cached_property
    def _pairing(self) -> tuple[list[tuple[Any, Any]], list[Any], list[Any]]:
        required = [each for each in self.expected if each[1] != OPTIONAL_VALUE]
        return pair_by_distance(required, self._found, entry_distance)

    @cached_property
    def _gaps(self) -> list[_Gap]:
        return [*self._gaps_in(self._pairing[0], lambda name, content: content)]

    def _gaps_in(
        self, pairs: list[tuple[Any, Any]], part: Callable[[str, Any], Any]
    ) -> Iterator[_Gap]:
        for (_, wanted), (name, content) in pairs:
            if name in self._earlier:
                yield from _gaps(name, part(name, wanted), self._earlier[name], content)

    def _object_doubts(self) -> Iterator[tuple[str, str]]:
        pairs, missing, _ = self._pairing
        for name, _ in missing:
            runs, kind = (self.cluster, self.before, self.fresh), kind_of_entry(name)
            edited, before, fresh = (Counter(o.kind for o in each.created)[kind] for each in runs)
            if kind in RETAINED_KINDS and edited <= before < fresh:
                yield f"missing-{kind}", f"only a fresh start has {name}"
        for gap in self._gaps_in(pairs, mutable_part):
            now, old = (decoded(gap.name, each) for each in (gap.found, gap.earlier))
            has_former = isinstance(now, str) and isinstance(old, str) and bool(old) and old in now
            if has_former or not values_shown(now, self.requested):
                yield f"different-{kind_of_entry(gap.name)}", self._describe(gap)
        exact, _, _ = pair_by_distance(self._texts.fresh, self._found, entry_distance)
        for name, path, _, _, found in self._gaps_in(exact, mutable_part):
            former = self._texts.former_pattern(name, path) if isinstance(found, str) else None
            if former and former.fullmatch(decoded(name, found)):
                yield (
                    f"different-{kind_of_entry(name)}",
                    f"{name}: {path} is as before, but differs in a fresh start by more than its "
                    "random part",
                )
        for name, path in unchanged_times(self.cluster, self.before, self.fresh, self.repeat):
            yield "time", f"{name} keeps the time in {path}, which differs in a fresh start"

    def _status_doubts(self) -> Iterator[tuple[str, str]]:
        new, old, now = (
            {
                object_name(e): {"status": _history_fields(thaw(e.status))}
                for e in custom_resources_in(run.session.plane)
            }
            for run in (self.fresh, self.before, self.cluster)
        )
        omitted = (
            gap for e in now if e in old and e in new for gap in _gaps(e, new[e], old[e], now[e])
        )
        for gap in chain(self._gaps, (each for each in omitted if each.wanted and each.found)):
            is_status = gap.name != MOCK_STATE_ENTRY and gap.path.startswith("status")
            if is_status and gap.is_stale and not self._is_creation_result(gap):
                yield "status", self._describe(gap)

    def _mock_doubts(self) -> Iterator[tuple[str, str]]:
        for gap in self._gaps:
            if gap.name == MOCK_STATE_ENTRY and gap.is_stale:
                yield "mock", self._describe(gap)
        states = (dict(each).get(MOCK_STATE_ENTRY) for each in (self.expected, self._found))
        for path, wanted, found in differences(next(states), next(states)):
            if isinstance(found, str) and found.replace(FORMER_SECRET, SECRET) == wanted:
                yield "mock", f"{MOCK_STATE_ENTRY}: {path} has a former value of a Secret"

    def _is_creation_result(self, gap: _Gap) -> bool:
        """Return whether kopf has stored a value as the result of a creation handler."""
        results = (
            f"status.{each}{end}" for each in self.cluster.creation_handlers for end in "./["
        )
        return f"{gap.path}.".startswith(tuple(results))

    def _describe(self, gap: _Gap) -> str:
        def show(value: Any) -> str:
            if value in (None, ANY_VALUE):
                return "set" if value else "unset"
            for run in (self.cluster, self.before, self.fresh):
                value = run.conceal(value)
            return self.cluster.failures.quote(to_canonical_json(value))

        if kind_of_entry(gap.name) == "Secret":
            return f"{gap.name}: {gap.path} differs from a fresh start"
        return (
            f"{gap.name}: {gap.path} is {show(gap.found)}, but {show(gap.wanted)} in a fresh start"
        )
