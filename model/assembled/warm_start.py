"""The start of a control plane, which takes ``config.warm_up`` fair rounds."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.interface import Model, W
from wavetank.model.values import frozen


@frozen(eq=False)
class WarmStart[W]:
    """A ``Model.start`` that takes the fair rounds of ``model()`` from the ``cold`` state.

    ``finish`` changes the last state. It returns that same object if it has nothing to change.
    """

    cold: Callable[[Any], W]
    model: Callable[[], Model[W]]
    finish: Callable[[W], W] = lambda state: state

    def __call__(self, config: Any) -> W:
        state = self.cold(config)
        model = self.model()
        for _ in range(getattr(config, "kube", config).warm_up):
            state = run_fair_round(model, state)
        return self.finish(state)


def start_finished_by[W](model: Model[W], finish: Callable[[W], W]) -> WarmStart[W]:
    """Return the start of ``kube`` or ``full``, with a last change to its state."""
    assert isinstance(model.start, WarmStart)
    return WarmStart(model.start.cold, model.start.model, finish)


def warms_up_by_own_rounds[W](model: Model[W], states: Sequence[W]) -> bool:
    """Return whether a model's warm-up is exactly its fair rounds, from these ``states``.

    A model that is derived from another keeps that one's ``start``, but may have other rounds.
    """
    if not isinstance(model.start, WarmStart):
        return False
    if any(model.start.finish(each) is not each for each in states):
        return False
    base = model.start.model()
    has_same_rounds = model.recovery is base.recovery or all(
        model.recovery(each) == base.recovery(each) for each in states
    )
    return has_same_rounds and all(
        model.rules[position : position + 1] == (rule,) for position, rule in enumerate(base.rules)
    )
