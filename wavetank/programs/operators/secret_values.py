"""Keeps the values of Secrets out of what a report quotes from an operator's log and calls."""

from __future__ import annotations

from base64 import b64decode
from contextlib import suppress
from typing import Any

from wavetank.invariants.served.final_state import map_strings
from wavetank.programs.serve.session import Session

MIN_SECRET_LENGTH = 6
"""Shorter values of Secrets are not concealed, because they would match ordinary words."""


class SecretValues:
    """The values that the Secrets of a session have had, whenever something was concealed."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._values: set[str] = set()

    def conceal(self, data: Any) -> Any:
        """Replace the values in a text, or in the strings of JSON data."""
        for secret in self._session.plane.objects("Secret"):
            for value in secret.data.values():
                with suppress(ValueError):
                    self._values.add(b64decode(value).decode().strip())
        values = sorted(self._values, key=lambda each: (-len(each), each))

        def conceal(text: str) -> str:
            for each in values:
                text = text.replace(each, "<secret>") if len(each) >= MIN_SECRET_LENGTH else text
            return text

        return map_strings(data, conceal)
