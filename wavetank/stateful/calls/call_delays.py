"""The times between a procedure's calls that the search tries, besides none at all.

A delay is an injection, so it needs no draw from Hypothesis, and runs without one stay as they are.
It counts as no disturbance, and is not combined with another injection.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable
from itertools import pairwise

from wavetank.core.traces.places import MAX_DELAY_SECONDS, Injection, Interruption, Place, When
from wavetank.model.evolve import evolve
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.user_code.call_sites import is_wait


def may_be_late(call: str) -> bool:
    """Return whether a delay may precede a call. The one after a sleep stands for both sides."""
    return not call.startswith(("run_for(", "time.sleep("))


def delays_of(log: RuleLog) -> list[Injection]:
    """Return the delays for a run of a procedure. The one that takes longest is last.

    First, each line that directly follows a change is late by itself, so that a failure names that
    line. Then all calls are late.
    """
    if log.injected or log.clients:  # a client pauses instead
        return []
    numbers = Counter(each.name for each in log.records[:1])
    places = []
    after_changes: dict[Hashable, Place] = {}
    for previous, call in pairwise(log.records):
        numbers[call.name] += 1
        if call.is_of_fixture or not may_be_late(call.name):
            continue
        places.append(Place(call.name, numbers[call.name], When.BEFORE, MAX_DELAY_SECONDS))
        if call.steps > previous.steps and not (is_wait(previous.name) or is_wait(call.name)):
            after_changes.setdefault((previous.stack, call.stack), places[-1])
    if not places:
        return []
    lengths = range(1, MAX_DELAY_SECONDS + 1)
    return [
        *(Injection(place, Interruption.DELAY) for place in after_changes.values()),
        *(Injection(evolve(places[0], second=each), Interruption.DELAYS) for each in lengths),
    ]
