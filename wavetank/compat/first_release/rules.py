"""The groups of Raft rules and the rule helpers of release 07ac9cd9."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from attrs import evolve

from wavetank.model.interface import Action, Row, Rule
from wavetank.model.raft.group.rules import RAFT_RULES

REPLACEMENTS = {
    "": "wavetank.model.raft.group.rules.RAFT_RULES",
    **dict.fromkeys(("listed", "only_if", "while_budget_lasts"), "Rule(candidates=...)"),
}


def _named(names: str) -> tuple[Row[Any], ...]:
    rules = {rule.name: rule for rule in RAFT_RULES}
    return tuple(rules[name] for name in names.split())


MEMBER_RULES = _named("time_out sync hear_disk apply tick pass_time")
CRASHES = _named("crash tear")
NETWORK_RULES = _named("deliver")
NETWORK_FAULTS = _named("drop duplicate reorder cut isolate break_link")
CLIENT_RULES = _named("propose read_index retry_read")
ADMIN_RULES = _named("change_member replace_member leave_joint transfer_leadership forget_leader")
TRANSPORT_RULES = _named("report_unreachable report_snapshot")


def listed(rule: Rule[Any], candidates: Callable[[Any], Iterable[Action] | None]) -> Rule[Any]:
    """Return the rule with a function that lists the actions that may be enabled."""
    return evolve(rule, candidates=candidates)


def only_if(rule: Rule[Any], possible: Callable[[Any], bool]) -> Rule[Any]:
    """Return the rule with a quick test that is false where none of its actions is enabled."""
    inner = rule.candidates or (lambda state: None)
    return listed(rule, lambda state: inner(state) if possible(state) else ())


def while_budget_lasts(rule: Rule[Any]) -> Rule[Any]:
    """Return a fault's rule, which has no candidates once its budget is spent."""
    fault = rule.fault
    return rule if fault is None else only_if(rule, lambda state: not state.faults.is_spent(fault))
