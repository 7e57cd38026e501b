"""Keeps the values of Secrets out of what a report quotes from an operator's log and calls."""

from __future__ import annotations

from typing import Any

from wavetank.invariants.served.secret_values import SECRET, replace_secrets, secret_values
from wavetank.programs.serve.session import Session

FORMER_SECRET = "<former secret>"


class SecretValues:
    """The values that the Secrets of a session have had, whenever they were noted."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._values: set[str] = set()

    def remember(self) -> set[str]:
        """Note and return the current values, which stay concealed once they change."""
        current = secret_values(self._session.plane)
        self._values |= current
        return current

    def conceal(self, data: Any, former: str = SECRET) -> Any:
        """Replace the values in a text or JSON data. ``former`` is for those that are gone."""
        current = self.remember()
        return replace_secrets(data, {e: SECRET if e in current else former for e in self._values})
