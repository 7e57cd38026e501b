"""docs/invariants.md is current, and an existing invariant checks each guarantee on it."""

from tests.docs.invariants import GUARANTEES, PAGE, page


def test_the_page_is_current() -> None:
    assert PAGE.read_text(encoding="utf-8") == page(), "run python -m tests.docs.invariants"


def test_every_guarantee_names_an_invariant() -> None:
    assert all(names.split() for section in GUARANTEES.values() for names in section.values())
