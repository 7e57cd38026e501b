"""Redacts the passwords in an argument that the etcd client rejects, since its error quotes it."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any

from attrs import astuple

from wavetank.core.secrets.passwords import CREDENTIAL_NAME
from wavetank.core.secrets.secret_annotations import REDACTED
from wavetank.core.traces.etcd_passwords import as_text, passwords_under, register_request
from wavetank.model.etcd.own_clients import OwnRequest
from wavetank.model.etcd.requests import COMPARE_OPERATORS, COMPARE_TARGETS, Compare, Put
from wavetank.model.etcd.watch_stream import WatchCreate


def hide_in_bad_argument(argument: object) -> Any:
    """Register the passwords in a rejected argument, and return the argument without them."""
    return _Redactor().hide(argument)


class _Redactor:
    """Copies an argument part by part, without its passwords.

    The parts may be misplaced, so each text counts as the value of the last key before it.
    """

    def __init__(self) -> None:
        self._last_key = ""

    def hide(self, part: Any) -> Any:
        if isinstance(part, str | bytes | bytearray):
            return self._hide_text(part)
        if isinstance(part, OwnRequest | Compare | WatchCreate):
            return type(part)(*map(self.hide, astuple(part, recurse=False)))
        if isinstance(part, Mapping):
            return {self.hide(key): self.hide(value) for key, value in part.items()}
        if isinstance(part, Collection) and not isinstance(part, range):
            hidden = list(map(self.hide, part))
            if hidden != list(part):
                return tuple(hidden) if isinstance(part, tuple) else hidden
        return part

    def _hide_text(self, part: str | bytes | bytearray) -> str | bytes | bytearray:
        text = as_text(part)
        if text in (*COMPARE_TARGETS, *COMPARE_OPERATORS):
            return part
        if passwords_under(self._last_key, text):
            register_request(Put(self._last_key, text))
            return REDACTED if isinstance(part, str) else REDACTED.encode()
        if CREDENTIAL_NAME.match(text):
            self._last_key = text
        return part
