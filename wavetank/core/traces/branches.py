"""Names the checks that a branch, a run changed and saved in the viewer, has left out."""

from __future__ import annotations

from collections.abc import Iterable

from attrs import evolve

from wavetank.core.traces.trace import LostMessage, MachineRecord, RuleCall, Trace

BRANCH_DRIVER = "interactive"
"""The driver of the traces that the viewer saves."""

_TESTS_KEY = "unchecked"
_UNCONVERGED_KEY = "unconverged"
_SEPARATOR = ", "

_UNKNOWN_NAME = "the original invariant"


def record_up_to(record: MachineRecord | None, step: int) -> MachineRecord | None:
    """Return what a machine has done before a branch that keeps ``step`` actions, if anything."""
    calls = () if record is None else [each for each in record.calls if each.start < step]
    if record is None or not calls:
        return None
    return MachineRecord(
        record.name,
        record.file,
        record.start,
        min(record.stop, step),
        tuple(_call_up_to(each, step) for each in calls),
        has_clients=record.has_clients,
    )


def _call_up_to(call: RuleCall, step: int) -> RuleCall:
    inside = tuple(each for each in call.inside if each.step < step)
    return evolve(
        call,
        arguments=None,
        stop=min(call.stop, step),
        inside=inside,
        affected=call.affected[: len(inside)],
        clients=tuple((index, name) for index, name in call.clients if index < step),
        lost=tuple(each for each in call.lost if each.step < step or _is_drawn_in(each, step)),
        waiting=tuple(each for each in call.waiting if each.step < step),
    )


def _is_drawn_in(lost: LostMessage, step: int) -> bool:
    """Return whether a lost message is drawn in this step, as a reply that the step has sent."""
    return lost.is_reply and lost.start < lost.step == step


def with_unchecked(branch: Trace, tests: Iterable[str], unconverged: Iterable[str]) -> Trace:
    """Return a branch that names the checks of ``tests`` and the ``unconverged`` invariants."""
    names = {_TESTS_KEY: _SEPARATOR.join(tests), _UNCONVERGED_KEY: _SEPARATOR.join(unconverged)}
    return evolve(branch, made_by=branch.made_by | names)


def tests_left_out(trace: Trace) -> dict[str, str]:
    """Return the tests' checks that a saved branch has not run, each with the reason."""
    is_saved_branch = trace.driver == BRANCH_DRIVER and bool(trace.made_by)
    if is_saved_branch and trace.verdict == "held" and _TESTS_KEY not in trace.made_by:
        return {_UNKNOWN_NAME: "The release that saved the branch did not record what it checked."}
    reason = "A branch has none of the claims and assertions of a test."
    return dict.fromkeys(_names(trace, _TESTS_KEY), reason)


def unconverged_invariants(trace: Trace) -> list[str]:
    """Return the ``eventually`` invariants on which a saved branch has no verdict."""
    return _names(trace, _UNCONVERGED_KEY)


def unchecked_on_branch(trace: Trace) -> dict[str, str]:
    """Return each check that a saved branch without a violation leaves open, with the reason."""
    if trace.verdict != "held":
        return {}
    reason = "It must hold in the end, and the branch was saved without a verdict on that."
    return dict.fromkeys(unconverged_invariants(trace), reason) | tests_left_out(trace)


def describe_unchecked(trace: Trace) -> str:
    """Return a text such as ``no_request_fails is not checked on this branch``, or ""."""
    names = list(unchecked_on_branch(trace))
    verb = "is" if len(names) == 1 else "are"
    return f"{' and '.join(names)} {verb} not checked on this branch" if names else ""


def _names(trace: Trace, key: str) -> list[str]:
    return list(filter(None, trace.made_by.get(key, "").split(_SEPARATOR)))
