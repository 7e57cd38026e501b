"""A test function, as the search sees it."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Protocol

from attrs import frozen

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine
    from wavetank.stateful.calls.processes.shared_loop import SharedLoop


class Runs(Protocol):
    """Performs the parts of each run."""

    def set_up(self, machine: ModelMachine[Any]) -> SharedLoop | None:
        """Set up the function-scoped fixtures, with this value for ``tank``.

        Return their event loop, if the function has to run on it.
        """

    def note_fixture_error(self, error: BaseException) -> None:
        """Keep the exception of a fixture. That is a mistake, so ``BadInput`` ends the search."""

    def call(self, arguments: Mapping[str, Any]) -> object:
        """Call the function with those and the drawn arguments. Return its coroutine, if any."""

    def tear_down(self) -> None:
        """Tear down as many of the fixtures as have been set up."""


@frozen(kw_only=True, eq=False)
class SearchedFunction:
    """A test with a ``title`` such as ``TestLock::test_renewal[3]``, in a ``module``.

    - ``function``: as the user has written it, with the decorators of Hypothesis.
    - ``options``: those of its marks.
    - ``inputs``: the code of the user's fixtures, and the values of the wider ones.
    - ``has_teardown``: whether one of those fixtures may clean up.
    """

    title: str
    module: str
    function: Callable[..., Any]
    options: Mapping[str, Any]
    runs: Runs
    inputs: tuple[object, ...]
    has_teardown: bool
