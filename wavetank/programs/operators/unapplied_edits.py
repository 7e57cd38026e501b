"""Edits that an operator does not apply, but perhaps on purpose: refusals, pauses and tasks.

Behaviour alone decides that an edit is ignored. It cannot prove the opposite: an update that is
stuck behaves like a refusal, and ``if not enabled: return`` like a pause. Such an edit leaves the
hunt undecided, whatever its field is called. Only a refusal whose reason code says so may pass.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from attrs import evolve, frozen

from wavetank.invariants.own.exemptions import RUN_ONCE_KINDS
from wavetank.programs.operators.cluster import OperatorCluster
from wavetank.programs.operators.edit_effects import (
    creates_nothing,
    edited_resources,
    is_task,
    sets_only_switches,
    undoing_edits,
)
from wavetank.programs.operators.spec_edits import patched_values
from wavetank.programs.operators.status import reports_progress
from wavetank.programs.operators.status_statements import (
    Statements,
    StatusReader,
    declares_failure,
    declares_rejection,
    echoed_values,
    gives_reason,
    new_statements,
)
from wavetank.programs.operators.user_operations import (
    Operations,
    UserOperation,
    probing_operations,
)

_CREATES_NOTHING = "in a fresh start with this value, the operator creates nothing"


@frozen
class UnappliedEdit:
    """How an operator has responded to an edit that its objects do not, or not all, reflect.

    - ``kind``: the last part of the id, such as ``refused``, ``paused`` or ``task``.
    - ``is_declared``: whether the intent is clear, so that the hunt may pass.
    """

    kind: str
    description: str
    is_declared: bool = False


@frozen
class EditedRun:
    """A fault-free run with ``edits``, and the runs with which it is compared.

    - ``starts``: the fresh start of each spec that an edit has replaced.
    - ``fresh``, ``fresh_operations``: that of the last spec.
    - ``run``: runs other operations. ``is_stale``: whether a run's objects lack the edits.
    """

    operations: Operations
    edits: Sequence[UserOperation]
    cluster: OperatorCluster
    starts: Sequence[OperatorCluster]
    fresh: OperatorCluster
    fresh_operations: Operations
    run: Callable[[Operations], OperatorCluster]
    is_stale: Callable[[OperatorCluster], bool]

    def response(self) -> UnappliedEdit | None:
        """Return how the operator has responded to the edits, or None if it has ignored them."""
        return (self._standstill() or self.refusal() or self._task()) if self.edits else None

    def refusal(self) -> UnappliedEdit | None:
        """Return the refusal in the status, of the last edit or else of all of them."""
        if not self.edits or self.cluster.failures.is_insisting:  # it still tries to apply them
            return None
        for first in dict.fromkeys((len(self.edits) - 1, 0)):
            if gives_reason(said := self._objections(self.edits[first:], self.starts[first])):
                is_declared = declares_rejection(said)
                verb = "refuses it" if is_declared else "only responds"
                description = f"the operator {verb} in the status ({self._quote(said)})"
                return UnappliedEdit("refused", description, is_declared)
        return None

    def _objections(self, edits: Sequence[UserOperation], before: OperatorCluster) -> Statements:
        """Return what the status says only for as long as the edits are not applied.

        No fresh start says that at any time. A statement merely records the edits if it stays when
        they are undone, or if it also follows them where the objects are right.
        """
        if self._is_in_progress(self.cluster) and not self._is_in_progress(before):
            return {}
        undo = tuple(undoing_edits(edits, self.cluster, before))
        reader = StatusReader(echoed_values([*edits, *undo]))
        said = reader.new(self.cluster, [*self.starts, self.fresh])
        if gives_reason(said):
            said = reader.withdrawn(said, self.run((*self.operations, *undo)), before)
        if gives_reason(said):
            redone = self.run((*self.fresh_operations, *undo, *edits))
            if self.is_stale(self.cluster) and not self.is_stale(redone):
                records = reader.final(redone)
                said = {each: text for each, text in said.items() if each not in records}
        return said

    def _is_in_progress(self, cluster: OperatorCluster) -> bool:
        return any(map(reports_progress, edited_resources(self.edits, cluster)))

    def _quote(self, said: Statements) -> str:
        return self.cluster.failures.quote(", ".join(f"{e[1]}: {text}" for e, text in said.items()))

    def _standstill(self) -> UnappliedEdit | None:
        """Judge a value for which a fresh start creates nothing: it is invalid, or a pause."""
        if not creates_nothing(self.fresh, self.starts[0]):
            return None
        said = new_statements(self.cluster, self.starts[:1])
        reader = StatusReader(echoed_values(self.edits))
        is_reported = reader.new(self.cluster, self.starts[:1]).keys() & reader.final(self.fresh)
        if declares_failure(said) or (is_reported and any(map(_may_be_invalid, self.edits))):
            return UnappliedEdit("refused", _CREATES_NOTHING, is_declared=True)
        if not (said or any(map(sets_only_switches, self.edits))) or self._keeps_reconciling():
            return None
        return UnappliedEdit(
            "paused",
            "the operator stops reconciling, and leaves objects that a fresh start does not create",
        )

    @property
    def _edited_values(self) -> dict[str, Any]:
        patches = (patched_values(json.loads(each.body)) for each in self.edits)
        return {path: value for each in patches for path, value in each.items()}

    def _keeps_reconciling(self) -> bool:
        """Return whether the operator still applies other edits, or restores a deleted child."""
        return all(e.operations_before_child_write > len(self.operations) for e in self._probes())

    def _probes(self) -> Iterator[OperatorCluster]:
        """Yield, for each edited resource, a run that goes on with other changes to it."""
        cluster = self.cluster
        config = evolve(cluster.config, objects=tuple(cluster.session.definitions()))
        for each in edited_resources(self.edits, cluster):
            changes = probing_operations(each, cluster.children, config, self._edited_values)
            yield self.run((*self.operations, *changes))

    def _task(self) -> UnappliedEdit | None:
        """Judge a resource whose work runs once. If other edits run it again, this one must too."""
        tasks = [e for e in edited_resources(self.edits, self.fresh) if is_task(e, self.fresh)]
        if not tasks or all(_started(each) > _started(self.cluster) for each in self._probes()):
            return None
        return UnappliedEdit("task", "the operator leaves work that runs only once as it is")


def _started(cluster: OperatorCluster) -> int:
    return sum(each.kind in RUN_ONCE_KINDS for each in cluster.created)


def _may_be_invalid(edit: UserOperation) -> bool:
    """Return whether an edit sets a guessed value, other than a switch or a count of 0."""
    values = patched_values(json.loads(edit.body)).values()
    return edit.is_guess and not all(isinstance(each, bool) or each == 0 for each in values)
