"""Recognizes the passwords that a test's own clients send to etcd, and registers them as secret.

A key names its value as a key of a ConfigMap does, so the same passwords are recognized. The
exception is a fencing token.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable
from functools import lru_cache

from wavetank.core.secrets.passwords import setting_passwords
from wavetank.core.secrets.secret_texts import register_stored_password
from wavetank.model.etcd.byte_strings import bytes_of
from wavetank.model.etcd.own_clients import SendOwnRequest
from wavetank.model.etcd.requests import Compare, Put, Txn

_TOKEN_NAME = re.compile(r"(?:(?<![A-Za-z])(?i:token)|Token)[_.-]?\d*$")
"""Matches a name whose last word is "token", such as ``lock.token`` or ``fencingToken``."""


def setting_name(key: str, value: str) -> str:
    """Return a key such as ``/db/password`` as the name of a setting: ``db.password``.

    A number under a key such as ``/lock/token`` is a fencing token, and gets no name.
    """
    name = key.strip("/").replace("/", ".")
    return "" if value.isdecimal() and _TOKEN_NAME.search(name) else name


def passwords_under(key: object, value: object) -> tuple[str, ...]:
    """Return the passwords in a key's value. Both may have a type that a client rejects."""
    return _passwords_under(as_text(key), as_text(value))


@lru_cache(maxsize=4096)  # each run of a search sends the same requests
def _passwords_under(key: str, value: str) -> tuple[str, ...]:
    return tuple(setting_passwords(setting_name(key, value), value))


def as_text(value: object) -> str:
    """Return a key or a value as text, or "" if its type has none."""
    if isinstance(value, bytes | bytearray):
        return value.decode(errors="replace")
    return str(value) if isinstance(value, str | int) else ""


def _as_bytes(value: object) -> bytes:
    """Return what a library receives. The model has a binary value as a text with escapes."""
    if isinstance(value, bytes | bytearray):
        return bytes(value)
    return bytes_of(as_text(value).encode(errors="replace").decode())


def register_request(
    request: object,
    other_spellings: Callable[[str], Iterable[str]] = lambda text: (),
    other_words: Collection[str] = (),
) -> None:
    """Keep the passwords that a request writes or compares out of all output."""
    match request:
        case Txn():
            for each in (*request.compares, *request.success, *request.failure):
                register_request(each, other_spellings, other_words)
        case Put(key=key, value=value) | Compare(key=key, target="value", value=value):
            for password in passwords_under(key, value):
                text = as_text(value)
                register_stored_password(
                    password, as_text(key), text, _as_bytes(value), other_spellings, other_words
                )


def register_requests_in(actions: Iterable[object]) -> None:
    """Apply :func:`register_request` to the requests of a run."""
    for action in actions:
        if isinstance(action, SendOwnRequest):
            register_request(action.request)
