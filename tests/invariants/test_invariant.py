"""Declaring invariants: a name, a sentence, a source, an exception class of its own."""

from collections.abc import Iterator

from wavetank.invariants import InvariantViolation, Kind, always, history
from wavetank.invariants.invariant import declared_invariants


def declared_invariant(name: str):
    return next(invariant for invariant in declared_invariants() if invariant.name == name)


def test_decorator_leaves_the_function_unchanged() -> None:
    @always("toy", source="this test")
    def a_toy_is_small(state: int) -> Iterator[str]:
        """A toy is small."""
        if state > 3:
            yield f"it is {state}"

    assert list(a_toy_is_small(4)) == ["it is 4"]
    invariant = declared_invariant("a_toy_is_small")
    assert (invariant.component, invariant.kind) == ("toy", Kind.ALWAYS)
    assert invariant.doc == "A toy is small."


def test_each_invariant_has_its_own_exception_class() -> None:
    @always("toy", source="this test")
    def first_law(state: int) -> Iterator[str]:
        """First."""
        yield from ()

    @history("toy", source="this test", start=())
    def second_law(state, observation):
        """Second."""
        yield from ()
        return state

    first, second = (
        declared_invariant("first_law").violation,
        declared_invariant("second_law").violation,
    )
    assert first is not second
    assert issubclass(first, InvariantViolation)
    assert str(first(("n1 and n2",))) == "first_law: n1 and n2"


def test_the_docstring_and_the_source_are_optional() -> None:
    @always("toy")
    def reservoir_is_never_empty(state: int) -> Iterator[str]:
        yield from ()

    declared = declared_invariant("reservoir_is_never_empty")
    assert (declared.doc, declared.source) == ("Reservoir is never empty.", "")
