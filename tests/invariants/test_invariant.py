"""Declaring invariants: a name, a sentence, a source, an exception class of its own."""

from collections.abc import Iterator

from wavetank.invariants import InvariantViolation, Kind, always, history
from wavetank.invariants.invariant import declared_invariants


def found(name: str):
    return next(invariant for invariant in declared_invariants() if invariant.name == name)


def test_the_function_itself_stays_what_it_was() -> None:
    @always("toy", source="this test")
    def a_toy_is_small(world: int) -> Iterator[str]:
        """A toy is small."""
        if world > 3:
            yield f"it is {world}"

    assert list(a_toy_is_small(4)) == ["it is 4"]
    invariant = found("a_toy_is_small")
    assert (invariant.component, invariant.kind) == ("toy", Kind.ALWAYS)
    assert invariant.doc == "A toy is small."


def test_each_has_an_exception_class_of_its_own() -> None:
    @always("toy", source="this test")
    def first_law(world: int) -> Iterator[str]:
        """First."""
        yield from ()

    @history("toy", source="this test", start=())
    def second_law(state, observation):
        """Second."""
        yield from ()
        return state

    first, second = found("first_law").violation, found("second_law").violation
    assert first is not second
    assert issubclass(first, InvariantViolation)
    assert str(first(("n1 and n2",))) == "first_law: n1 and n2"


def test_the_docstring_and_the_source_are_optional() -> None:
    @always("toy")
    def tank_is_never_empty(world: int) -> Iterator[str]:
        yield from ()

    declared = found("tank_is_never_empty")
    assert (declared.doc, declared.source) == ("Tank is never empty.", "")
