"""Cost of a step of a model's Hypothesis state machine, relative to an empty machine.

Both machines have the same number of rules, and alternately run Hypothesis's default 100 examples
of 50 steps from the same seeds. The empty machine's rules do nothing and are always enabled, so the
ratio is what the model and invariants add to Hypothesis's own work. Several seeds are used, because
that work depends on the seed (how many rules the swarm enables), and a seed's effect depends on the
constants in the loaded code. Limits: raft 1.3, kube 1.5, etcd and full 1.6.
"""

from __future__ import annotations

from collections.abc import Mapping
from time import process_time
from typing import Any

from hypothesis import Phase, seed, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, precondition, rule, run_state_machine_as_test
from side_by_side import SmallSteps, main

from wavetank.drivers.machine import machine_for
from wavetank.extensions import invariants_for
from wavetank.worlds import layer_named

LAYERS = ("raft", "etcd", "kube", "full")
SMALL = SmallSteps()
SEEDS = range(2)
SETTINGS = settings(
    max_examples=100,
    stateful_step_count=50,
    deadline=None,
    database=None,
    phases=[Phase.generate],
)


def empty_machine(rules: int) -> type[RuleBasedStateMachine]:
    """Return a machine with ``rules`` no-op rules, each drawing one value from a short list."""
    body: dict[str, object] = {"done": 0}
    for number in range(rules):

        def nothing(self, value: int) -> None:  # noqa: ARG001
            type(self).done += 1

        nothing.__name__ = f"rule_{number}"
        drawn = rule(value=st.runner().flatmap(lambda self: st.sampled_from((1, 2, 3))))
        body[nothing.__name__] = precondition(lambda self: True)(drawn(nothing))
    return type("Empty", (RuleBasedStateMachine,), body)


def counting_machine(name: str) -> tuple[type[Any], int]:
    """Return a model's machine that counts its steps in ``done``, and its number of rules."""
    layer = layer_named(name)
    machine: Any = machine_for(layer, layer.config(), invariants_for(layer))
    act = machine.act

    def counted(self, *step):
        machine.done += 1
        act(self, *step)

    machine.done = 0
    machine.act = counted
    machine.teardown = lambda self: None  # do not time the calm phase
    start = layer.start(layer.config())
    return machine, sum(rule.allowed(start) for rule in layer.rules)


def seconds(machine: Any, number: int) -> float:
    """Run the machine with one seed and return the CPU seconds taken."""
    began = process_time()
    run_state_machine_as_test(seed(number)(machine), settings=SETTINGS)
    return process_time() - began


def costs(name: str) -> tuple[float, float, float]:
    """Return the microseconds per model action, per checked small step and per empty step."""
    ours, rules = counting_machine(name)
    empty: Any = empty_machine(rules)
    for machine in (ours, empty):  # warm up: Hypothesis scans new modules for constants
        run_state_machine_as_test(machine, settings=settings(SETTINGS, max_examples=2))
        machine.done = 0
    spent, read = [0.0, 0.0], SMALL.count
    for number in SEEDS:
        spent[0] += seconds(ours, number)
        spent[1] += seconds(empty, number)
    small = SMALL.count - read
    return spent[0] / ours.done * 1e6, spent[0] / small * 1e6, spent[1] / empty.done * 1e6


def measure() -> Mapping[str, float]:
    """Return each model's microseconds per step, and the ratio to an empty machine."""
    figures = {}
    for name in LAYERS:
        ours, small, empty = costs(name)
        figures[f"{name}, time per step (us)"] = ours
        figures[f"{name}, time per action relative to an empty machine"] = ours / empty
        figures[f"{name}, time per small step relative to an empty machine"] = small / empty
    return figures


if __name__ == "__main__":
    main(measure, "", more_is_better=False)
