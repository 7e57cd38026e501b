"""The record of each call that a procedure makes."""

from __future__ import annotations

from attrs import define, field, fields, has

from wavetank.core.traces.places import Injection
from wavetank.model.apiserver.requests import Response
from wavetank.stateful.support.call_sites import CallSite


@define
class CallRecord:
    """One call, with its ``name`` and ``site``.

    - ``second``: when it began, counted from the start of the procedure.
    - ``steps``: the number of the run's actions by then.
    - ``result``: what it returned or raised, or "" for None.
    - ``error``: the error that it reported, or "".
    - ``injected``: what the search injected before, during and after it.
    """

    name: str
    site: CallSite
    second: int
    steps: int
    result: str = "did not return"
    error: str = ""
    injected: list[Injection] = field(factory=list)

    def note_result(self, result: object, kubectl_error: Response | None) -> None:
        """Record what the call returns. A result of ``kubectl`` does not hold its own error."""
        error = getattr(result, "error", "")
        is_bare_refusal = self.name.startswith("kubectl.") and result in (False, "")
        if is_bare_refusal and kubectl_error is not None:
            status = f"{kubectl_error.code or ''} {kubectl_error.reason}".strip()
            error = ": ".join(filter(None, (status, kubectl_error.message)))
        self.error = error
        if error:
            self.result = f"failed: {error}"
        elif is_bare_refusal:
            self.result = "False (nothing to change)"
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
