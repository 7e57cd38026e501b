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
from typing import Any, TypeGuard

from hypothesis import HealthCheck, Phase, Verbosity, find, settings
from hypothesis import strategies as st
from hypothesis.control import current_build_context
from hypothesis.errors import HypothesisException
from hypothesis.stateful import Bundle

from wavetank.model.identity_cache import IdentityKey
from wavetank.stateful.support.overhead import skip_random_registration, skip_wavetank_constant_scan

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


def is_plain_bundle(strategy: object) -> TypeGuard[Bundle[Any]]:
    """Return whether a strategy may draw each value of a Bundle, without a filter or a map."""
    return isinstance(strategy, Bundle) and not getattr(strategy, "_transformations", ())


def bundle_choices(bundle: Bundle[Any], values: Sequence[Any]) -> dict[int, Any]:
    """Return what a Bundle of ``values`` can draw after its filters and maps, by position."""
    choices = dict(enumerate(values))
    for kind, function, *_ in getattr(bundle, "_transformations", ()):
        if kind == "map":
            choices = {position: function(each) for position, each in choices.items()}
        else:
            choices = {position: each for position, each in choices.items() if function(each)}
    return choices


def choose_example(strategy: st.SearchStrategy[Any], choose: Callable[[Sequence[Any]], Any]) -> Any:
    """Return the one that ``choose`` picks of a few distinct values, the simplest first.

    There are none if the strategy needs a running machine. A generated value is drawn again from
    its choices: a rule may change it, and one such as ``st.randoms()`` goes on drawing.
    """
    if (listed := sampled_from_values(strategy)) is not None:
        return choose(listed)
    value, choices = choose(_generated_examples(IdentityKey(strategy)))
    if choices is None or type(value) in (int, bool, float, str, bytes):
        return value
    context = current_build_context()
    outer = context.data  # st.builds and others draw from this, whatever they are given
    context.data = type(outer)(random=Random(0), prefix=choices)
    try:
        return context.data.draw(strategy)
    finally:
        context.data = outer


@lru_cache(maxsize=256)
def _generated_examples(strategy: IdentityKey[st.SearchStrategy[Any]]) -> tuple[Any, ...]:
    examples: dict[str, Any] = {}

    def with_choices(value: Any) -> tuple[Any, Any]:
        return value, getattr(current_build_context().data, "choices", None)

    def collect(example: tuple[Any, Any]) -> bool:
        examples.setdefault(repr(example[0]), example)
        return False

    simplest_value(strategy.it.map(with_choices), collect, MAX_EXAMPLES + MAX_EXAMPLES // 2)
    return tuple(examples.values())[:MAX_EXAMPLES]


def simplest_value(
    strategy: st.SearchStrategy[Any], condition: Callable[[Any], bool], attempts: int = MAX_ATTEMPTS
) -> list[Any]:
    """Return a list with the simplest value that meets the condition; empty if none is found.

    ``hypothesis.find`` runs in another thread, and the condition is evaluated in this one.
    """
    questions: SimpleQueue[tuple[Any] | None] = SimpleQueue()
    answers: SimpleQueue[bool | None] = SimpleQueue()

    def ask(value: Any) -> bool:
        questions.put((value,))
        if (answer := answers.get()) is None:
            raise KeyboardInterrupt  # the caller has failed, and Hypothesis does not catch this
        return answer

    def search() -> list[Any]:
        try:
            skip_random_registration()
            return [find(strategy, ask, settings=_find_settings(attempts), random=Random(0))]
        except (HypothesisException, KeyboardInterrupt):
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
