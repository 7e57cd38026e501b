"""Keeps the values of Secrets out of what a report quotes from an operator's log and calls."""

from __future__ import annotations

from base64 import b64decode
from contextlib import suppress
from typing import Any

from wavetank.invariants.served.final_state import map_strings
from wavetank.programs.serve.session import Session

SECRET, FORMER_SECRET = "<secret>", "<former secret>"
MIN_SECRET_LENGTH = 6
"""Shorter values of Secrets are not concealed, because they would match ordinary words."""


class SecretValues:
    """The values that the Secrets of a session have had, whenever something was concealed."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._values: set[str] = set()

    def conceal(self, data: Any, former: str = SECRET) -> Any:
        """Replace the values in a text or JSON data. ``former`` is for those that are gone."""
        current = set()
        for secret in self._session.plane.objects("Secret"):
            for value in secret.data.values():
                with suppress(ValueError):
                    current.add(b64decode(value).decode().strip())
        self._values |= current
        values = sorted(self._values, key=lambda each: (-len(each), each))

        def conceal(text: str) -> str:
            for each in values:
                if len(each) >= MIN_SECRET_LENGTH:
                    text = text.replace(each, SECRET if each in current else former)
            return text

        return map_strings(data, conceal)
