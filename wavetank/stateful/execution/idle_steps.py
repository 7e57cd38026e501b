"""Lets a run end after its procedures, although no rule is left for Hypothesis to draw."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from hypothesis.stateful import Rule, RuleStrategy

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine


def idle(machine: object) -> None:
    """Do nothing."""


_IDLE_RULE = Rule(targets=(), function=idle, arguments={}, preconditions=())


class _RulesOrIdle(RuleStrategy):
    """Draws the idle rule if no other is valid. Among the rules, it would get a share of calls."""

    machine: ModelMachine[Any]

    def do_draw(self, data: Any) -> tuple[Rule, dict[Any, Any]]:
        if self.machine._wavetank.calls.procedures and not any(map(self.is_valid, self.rules)):
            return _IDLE_RULE, {}
        return super().do_draw(data)


def allow_idle_steps(machine: ModelMachine[Any]) -> None:
    """Let Hypothesis draw the idle rule, unless the machine has the built-in rules."""
    # This must precede the first draw.
    test = machine._wavetank_test
    if test.definitions.has_procedure and not test.options.built_in_rules:
        vars(machine)["_rules_strategy"] = _RulesOrIdle(machine)
