"""Values of a user's strategy, outside Hypothesis's own search: examples, and the simplest one.

Hypothesis does not allow a test inside a test. Its test context belongs to a thread, so each search
here runs in a thread of its own while the caller waits.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import lru_cache
from queue import SimpleQueue
from random import Random
from typing import Any

from hypothesis import HealthCheck, Phase, Verbosity, find, settings
from hypothesis import strategies as st
from hypothesis.errors import HypothesisException, InvalidArgument

from wavetank.model.identity_cache import IdentityKey
from wavetank.stateful.hypothesis_api.draws import NO_VALUE, Draw, record_of
from wavetank.stateful.hypothesis_api.overhead import (
    skip_random_registration,
    skip_wavetank_constant_scan,
)
from wavetank.stateful.hypothesis_api.recorded_choices import record_in_test_case

MAX_EXAMPLES = 12
"""Most examples of a strategy that does not list its values."""

MAX_ATTEMPTS = 200
"""Most values that are drawn in search of one that meets a condition."""


def sampled_from_values(strategy: Any) -> Sequence[Any] | None:
    """Return the values of a plain ``sampled_from`` or ``just``, or None for any other strategy."""
    strategy = getattr(strategy, "wrapped_strategy", strategy)
    values = getattr(strategy, "elements", None)
    is_plain = getattr(strategy, "_transformations", None) == ()
    return values if is_plain and isinstance(values, tuple | list | range) else None


def example_records(strategy: st.SearchStrategy[Any]) -> Sequence[Any]:
    """Return the records of a strategy's listed values, or of a few distinct ones.

    The simplest is first. There are none if the strategy needs a running machine.
    """
    listed = sampled_from_values(strategy)
    if listed is None:
        return _generated_examples(IdentityKey(strategy))
    if isinstance(listed, range):
        return listed
    return [record_of(each, (index,)) for index, each in enumerate(listed)]


@lru_cache(maxsize=256)
def _generated_examples(strategy: IdentityKey[st.SearchStrategy[Any]]) -> tuple[Any, ...]:
    examples: dict[str, Any] = {}

    def collect(record: Any) -> bool:
        is_plain = isinstance(record, Draw) and record.value is not NO_VALUE
        examples.setdefault(record.text if is_plain else repr(record), record)
        return False

    try:
        simplest_record(strategy.it, collect, MAX_EXAMPLES + MAX_EXAMPLES // 2)
    except InvalidArgument:  # some of its values need a machine, so the others would mislead
        return ()
    return tuple(examples.values())[:MAX_EXAMPLES]


def simplest_record(
    strategy: st.SearchStrategy[Any], condition: Callable[[Any], bool], attempts: int = MAX_ATTEMPTS
) -> list[Any]:
    """Return a list with the simplest record that meets the condition; empty if none is found.

    Raises Hypothesis's ``InvalidArgument`` if the strategy needs a running machine.
    ``hypothesis.find`` runs in another thread, and the condition is evaluated in this one.
    """
    questions: SimpleQueue[tuple[Any] | None] = SimpleQueue()
    answers: SimpleQueue[bool | None] = SimpleQueue()
    records = strategy.map(record_in_test_case)

    def ask(record: Any) -> bool:
        questions.put((record,))
        if (answer := answers.get()) is None:
            raise KeyboardInterrupt  # the caller has failed, and Hypothesis does not catch this
        return answer

    def search() -> list[Any]:
        try:
            skip_random_registration()
            return [find(records, ask, settings=_find_settings(attempts), random=Random(0))]
        except InvalidArgument:
            raise
        except HypothesisException, KeyboardInterrupt:
            return []
        finally:
            questions.put(None)

    skip_wavetank_constant_scan()
    with ThreadPoolExecutor(max_workers=1) as executor:
        try:
            found = executor.submit(search)
            while question := questions.get():
                answers.put(condition(question[0]))
        finally:
            answers.put(None)
    return found.result()


def _find_settings(attempts: int) -> settings:
    return settings(
        settings.get_profile("default"),
        max_examples=attempts,
        database=None,
        deadline=None,
        phases=[Phase.generate, Phase.shrink],
        suppress_health_check=list(HealthCheck),
        verbosity=Verbosity.quiet,
    )
