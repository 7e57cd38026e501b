"""The Bundles of one run, and the call that has returned each of their values.

The values are where Hypothesis keeps them, so ``machine.bundle(name)`` works in every run.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from hypothesis.stateful import Bundle, MultipleResults, RuleBasedStateMachine

from wavetank.stateful.calls.failure_kinds import CallNotEnabled
from wavetank.stateful.execution.scripts import RuleInvocation
from wavetank.stateful.hypothesis_api.draws import ResultId, plain_copy


class Bundles:
    """The Bundles of a ``machine``."""

    def __init__(self, machine: RuleBasedStateMachine) -> None:
        self._machine = machine
        self._ids: list[ResultId] = []  # in the order of ``names_to_values``

    def note_result(self, call: RuleInvocation, targets: Sequence[str], result: Any) -> None:
        """Record the origin of a result that Hypothesis is about to add to its ``targets``."""
        for _ in targets:
            positions = range(len(_values_of(result)))
            self._ids += (ResultId(call.rule, call.number, each) for each in positions)

    def add_result(self, call: RuleInvocation, targets: Sequence[str], result: Any) -> None:
        """Add a result to its ``targets``, in a run that Hypothesis does not drive."""
        self.note_result(call, targets, result)
        self._machine._add_results_to_targets(targets, _values_of(result))  # type: ignore[no-untyped-call]

    def results(self) -> list[Any]:
        """Return every value that a Bundle has had."""
        return list(self._machine.names_to_values.values())

    def snapshot(self) -> list[Any]:
        """Return a copy of the Bundles' values, for ``is_same_snapshot``."""
        names = [name for name, references in self._machine.bundles.items() if references]
        values = [list(self.contents(name).values()) for name in names]
        return [[plain_copy(value) for value in each] for each in values]

    def contents(self, name: str) -> dict[ResultId, Any]:
        """Return the values that a Bundle has now, the oldest first."""
        values = self._machine.names_to_values
        ids = dict(zip(values, self._ids, strict=False))
        return {ids[each.name]: values[each.name] for each in self._machine.bundle(name)}

    def drawable(self, bundle: Bundle[Any]) -> list[ResultId]:
        """Return the results that pass a Bundle's filters, the newest first."""
        steps = list(_steps_of(bundle))
        while steps and steps[-1][0] == "map":
            steps.pop()
        contents = reversed(self.contents(bundle.name).items())
        return [result for result, value in contents if _after_steps(steps, value)]

    def offered(self, bundle: Bundle[Any]) -> dict[ResultId, Any]:
        """Return what a Bundle can give after its filters and maps, the oldest first."""
        steps = _steps_of(bundle)
        contents = self.contents(bundle.name).items()
        return {result: each for result, value in contents for each in _after_steps(steps, value)}

    def take(self, bundle: Bundle[Any], result: ResultId) -> Any:
        """Return what a Bundle gives for one result. Raises ``CallNotEnabled`` if nothing."""
        contents = self.contents(bundle.name)
        if result not in contents:
            raise CallNotEnabled(f"the Bundle {bundle.name} lacks a result of {result.rule}")
        passed = _after_steps(_steps_of(bundle), contents[result])
        if not passed:
            raise CallNotEnabled(f"the filter of the Bundle {bundle.name} rejects its value")
        if bundle.consume:
            del self._machine.bundle(bundle.name)[list(contents).index(result)]
        return passed[0]

    @contextmanager
    def unchanged_if_not_enabled(self) -> Iterator[None]:
        """Restore what the block has consumed, if a later argument turns out to be missing."""
        before = {name: list(each) for name, each in self._machine.bundles.items()}
        try:
            yield
        except CallNotEnabled:
            self._machine.bundles.update(before)
            raise


def _values_of(result: Any) -> Sequence[Any]:
    return result.values if isinstance(result, MultipleResults) else (result,)


def _steps_of(bundle: Bundle[Any]) -> Sequence[Any]:
    """Return a Bundle's filters and maps, in the order in which they apply."""
    return bundle._transformations


def _after_steps(steps: Sequence[Any], value: Any) -> list[Any]:
    """Return a list with the mapped value; empty if a filter rejects it."""
    for kind, function, *_ in steps:
        if kind == "map":
            value = function(value)
        elif not function(value):
            return []
    return [value]
