"""The record of each call that a procedure makes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from attrs import define, field, fields, has

from wavetank.core.traces.places import Injection
from wavetank.model.apiserver.requests import Response
from wavetank.stateful.support.call_sites import CallSite, SourceLine

NOTHING_TO_CHANGE = "False (nothing to change)"

_NAMING_KEYWORDS = ("host", "node", "name", "namespace", "zone")
"""The text of any other keyword argument may be a credential."""


@define
class CallRecord:
    """One call, with its ``name`` and ``site``.

    - ``second``: when it began, counted from the start of the procedure.
    - ``steps``: the number of the run's actions by then.
    - ``result``: what it returned or raised, or "" for None.
    - ``error``: the error that it reported, or "".
    - ``injected``: what the search injected before, during and after it.
    - ``arguments``: the objects, numbers and names that ``name`` lacks, such as ``endpoint=3``.
    - ``values``: all its strings and numbers. They may be credentials, so no report shows them.
    - ``stack``: its site, with the lines of all helpers in between.
    """

    name: str
    site: CallSite
    second: int
    steps: int
    result: str = "did not return"
    error: str = ""
    injected: list[Injection] = field(factory=list)
    arguments: tuple[str, ...] = ()
    values: tuple[str | int, ...] = field(default=(), repr=False)
    stack: tuple[SourceLine, ...] = ()

    def __str__(self) -> str:
        if not self.arguments:
            return self.name
        separator = "" if self.name.endswith("()") else ", "
        return f"{self.name.removesuffix(')')}{separator}{', '.join(self.arguments)})"

    def note_arguments(self, values: Sequence[Any], keywords: Mapping[str, object]) -> None:
        """Record the arguments, and which of them a report may show."""
        self.values = tuple(e for e in (*values, *keywords.values()) if isinstance(e, str | int))
        objects = tuple(
            f"<{e.kind} {e.metadata.name}>"
            for e in values
            if hasattr(e, "metadata") and hasattr(e, "kind")
        )
        self.arguments = objects + tuple(
            f"{name}={value!r}"
            for name, value in keywords.items()
            if isinstance(value, int) or (isinstance(value, str) and name in _NAMING_KEYWORDS)
        )

    def note_result(self, result: object, kubectl_error: Response | None) -> None:
        """Record what the call returns. A result of ``kubectl`` does not hold its own error."""
        error = getattr(result, "error", "")
        is_response = getattr(result, "code", None) is not None
        if (is_response or hasattr(result, "reason")) and not result:
            error = error or repr(result)
        is_bare_refusal = self.name.startswith("kubectl.") and result in (False, "")
        if is_bare_refusal and kubectl_error is not None:
            status = f"{kubectl_error.code or ''} {kubectl_error.reason}".strip()
            error = ": ".join(filter(None, (status, kubectl_error.message)))
        self.error = error
        if error:
            self.result = f"failed: {error}"
        elif is_bare_refusal:
            self.result = NOTHING_TO_CHANGE
        else:
            self.result = _describe(result)


def _describe(result: object) -> str:
    if isinstance(result, str) and "\n" in result:
        return "a table"
    cls = type(result)
    if has(cls) and hasattr(result, "error"):
        given = (each.name for each in fields(cls) if getattr(result, each.name) != each.default)
        return ", ".join(("ok", *(f"{name}={getattr(result, name)!r}" for name in given)))
    return "" if result is None else repr(result)
